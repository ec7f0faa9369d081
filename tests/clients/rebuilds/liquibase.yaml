databaseChangeLog:
  - changeSet:
      id: title
      author: rq
      changes:
        - addNotNullConstraint: {tableName: book, columnName: title, columnDataType: TEXT}
