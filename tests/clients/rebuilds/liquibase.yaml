databaseChangeLog:
  - changeSet:
      id: title
      author: rq
      changes:
        - dropColumn: {tableName: book, columnName: title}
