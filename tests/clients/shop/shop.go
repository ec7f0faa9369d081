// The shop by database/sql and libSQL's driver.
package main

import (
	"database/sql"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	_ "github.com/tursodatabase/libsql-client-go/libsql"
)

var migrations = []string{
	"CREATE TABLE items(id INTEGER PRIMARY KEY, name TEXT, stock INTEGER)",
	"CREATE TABLE orders(id INTEGER PRIMARY KEY, name TEXT UNIQUE, item_id INTEGER REFERENCES items(id))",
	"INSERT INTO items(name, stock) VALUES('thing 0', 100000), ('thing 1', 100000), ('thing 2', 100000), ('thing 3', 100000), ('thing 4', 100000)",
	"ALTER TABLE orders ADD COLUMN count INTEGER NOT NULL DEFAULT 1",
}

func open(address string) *sql.DB {
	db, err := sql.Open("libsql", "http://"+address)
	if err != nil {
		log.Fatal(err)
	}
	return db
}

func buy(db *sql.DB, name, thing string, count int) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var id int
	if err := tx.QueryRow("SELECT id FROM items WHERE name = ?", thing).Scan(&id); err != nil {
		return err
	}
	if _, err := tx.Exec("UPDATE items SET stock = stock - ? WHERE id = ?", count, id); err != nil {
		return err
	}
	if _, err := tx.Exec("INSERT INTO orders(name, item_id, count) VALUES(?, ?, ?)", name, id, count); err != nil {
		return err
	}
	return tx.Commit()
}

func main() {
	nodes := strings.Split(os.Args[1], ",")
	db := open(nodes[0])
	if os.Args[2] == "migrate" {
		for _, statement := range migrations {
			if _, err := db.Exec(statement); err != nil {
				log.Fatal(err)
			}
		}
		return
	}
	seconds, err := strconv.ParseFloat(os.Args[2], 64)
	if err != nil {
		log.Fatal(err)
	}
	until, at := time.Now().Add(time.Duration(seconds*float64(time.Second))), 0
	for number := 1; time.Now().Before(until); number++ {
		name := fmt.Sprintf("%d-%d", os.Getpid(), number)
		err := buy(db, name, fmt.Sprintf("thing %d", rand.IntN(5)), 1+rand.IntN(3))
		if err == nil {
			fmt.Println(name)
			continue
		}
		fmt.Fprintln(os.Stderr, strings.ReplaceAll(err.Error(), "\n", " "))
		if !strings.Contains(err.Error(), "SQLITE_BUSY") && !strings.Contains(err.Error(), "locked") {
			db.Close()
			at++
			db = open(nodes[at%len(nodes)])
			time.Sleep(100 * time.Millisecond)
		}
	}
}
