// A pool of database/sql with a single connection, which does what it reads: a line is begin, commit, rollback or SQL.
package main

import (
	"bufio"
	"database/sql"
	"fmt"
	"os"
	"strings"

	_ "github.com/tursodatabase/libsql-client-go/libsql"
)

var tx *sql.Tx

func run(db *sql.DB, line string) (string, error) {
	var value string
	var err error
	switch {
	case line == "begin":
		tx, err = db.Begin()
	case line == "commit":
		err = tx.Commit()
		tx = nil
	case line == "rollback":
		if tx != nil {
			err = tx.Rollback()
		}
		tx = nil
	case strings.HasPrefix(line, "SELECT"):
		err = tx.QueryRow(line).Scan(&value)
	default:
		_, err = tx.Exec(line)
	}
	return value, err
}

func main() {
	db, err := sql.Open("libsql", os.Args[1]+"?authToken="+os.Getenv("DATABASE_TOKEN"))
	if err != nil {
		panic(err)
	}
	db.SetMaxOpenConns(1)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() != "begin" && lines.Text() != "rollback" && tx == nil {
			fmt.Println("error no transaction")
		} else if value, err := run(db, lines.Text()); err != nil {
			fmt.Println("error", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok", value)
		}
	}
}
