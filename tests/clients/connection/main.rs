//! A connection of libsql, which does what it reads: a line is begin, commit, rollback or SQL.
use libsql::{Builder, Connection};
use std::io::{stdin, BufRead};

async fn run(db: &Connection, line: &str) -> libsql::Result<String> {
    if !line.starts_with("SELECT") {
        db.execute(line, ()).await?;
        return Ok(String::new());
    }
    let mut rows = db.query(line, ()).await?;
    Ok(match rows.next().await? {
        Some(row) => row.get_str(0).map(str::to_owned).or_else(|_| row.get::<i64>(0).map(|n| n.to_string()))?,
        None => String::new(),
    })
}

#[tokio::main]
async fn main() -> libsql::Result<()> {
    let url = std::env::args().nth(1).expect("a URL");
    let db = Builder::new_remote(url, std::env::var("DATABASE_TOKEN").expect("a token")).build().await?.connect()?;
    for line in stdin().lock().lines() {
        match run(&db, &line.expect("text")).await {
            Ok(value) => println!("ok {value}"),
            Err(error) => println!("error {}", error.to_string().replace('\n', " ")),
        }
    }
    Ok(())
}
