-- Written by release 0.1.0 (8ede0d96): the installed table `stock`, and two open branches that updated and then
-- deleted the rows (2, 'b') and (3, 'c'). Do not regenerate. An empty line separates the statements.

CREATE TABLE stock (id int PRIMARY KEY, name varchar(9));

INSERT INTO stock VALUES (1, 'a');

CREATE TABLE IF NOT EXISTS quorate_fence (transaction_id text NOT NULL, branch text NOT NULL, operation text NOT NULL, inserted_by text NOT NULL, result text, created timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (transaction_id, branch, operation));

CREATE INDEX IF NOT EXISTS quorate_fence_created ON quorate_fence (created);

CREATE TABLE IF NOT EXISTS quorate_undo (seq integer PRIMARY KEY AUTOINCREMENT, transaction_id text NOT NULL, branch text NOT NULL, table_name text NOT NULL);

CREATE INDEX IF NOT EXISTS quorate_undo_transaction_id ON quorate_undo (transaction_id);

CREATE TABLE IF NOT EXISTS quorate_branch (transaction_id text NOT NULL, branch text NOT NULL);

CREATE TABLE quorate_undo_stock (seq bigint NOT NULL PRIMARY KEY, "old_id" INT, "new_id" INT, "old_name" varchar(9), "new_name" varchar(9));

CREATE TABLE quorate_lock_stock ("new_id" INT, transaction_id text NOT NULL, branch text NOT NULL);

CREATE UNIQUE INDEX quorate_k_stock ON quorate_lock_stock ("new_id");

CREATE INDEX quorate_t_stock ON quorate_lock_stock (transaction_id, branch);

CREATE TRIGGER quorate_i_stock AFTER INSERT ON stock
        WHEN NOT EXISTS (SELECT 1 FROM quorate_branch WHERE transaction_id = 'quorate undoes ') BEGIN
        SELECT RAISE(ABORT, 'a distributed transaction has changed this row, and has not ended; try again') FROM quorate_lock_stock
          WHERE "new_id" = NEW."id" AND transaction_id IS NOT (SELECT transaction_id FROM quorate_branch);
        INSERT INTO quorate_lock_stock SELECT NEW."id", transaction_id, branch FROM quorate_branch
          WHERE TRUE AND NOT EXISTS (SELECT 1 FROM quorate_lock_stock WHERE "new_id" = NEW."id");
        INSERT INTO quorate_undo (transaction_id, branch, table_name) SELECT transaction_id, branch, 'stock' FROM quorate_branch
          WHERE TRUE;
        INSERT INTO quorate_undo_stock (seq, "new_id", "new_name") SELECT last_insert_rowid(), NEW."id", NEW."name" FROM quorate_branch WHERE TRUE;
      END;

CREATE TRIGGER quorate_u_stock AFTER UPDATE ON stock
        WHEN NOT EXISTS (SELECT 1 FROM quorate_branch WHERE transaction_id = 'quorate undoes ') BEGIN
        SELECT RAISE(ABORT, 'a distributed transaction has changed this row, and has not ended; try again') FROM quorate_lock_stock
          WHERE "new_id" = OLD."id" AND transaction_id IS NOT (SELECT transaction_id FROM quorate_branch);
        INSERT INTO quorate_lock_stock SELECT OLD."id", transaction_id, branch FROM quorate_branch
          WHERE NOT (OLD."id" COLLATE BINARY IS NEW."id" AND OLD."name" COLLATE BINARY IS NEW."name") AND NOT EXISTS (SELECT 1 FROM quorate_lock_stock WHERE "new_id" = OLD."id");
        SELECT RAISE(ABORT, 'a distributed transaction has changed this row, and has not ended; try again') FROM quorate_lock_stock
          WHERE "new_id" = NEW."id" AND transaction_id IS NOT (SELECT transaction_id FROM quorate_branch);
        INSERT INTO quorate_lock_stock SELECT NEW."id", transaction_id, branch FROM quorate_branch
          WHERE NOT (OLD."id" COLLATE BINARY IS NEW."id" AND OLD."name" COLLATE BINARY IS NEW."name") AND NOT EXISTS (SELECT 1 FROM quorate_lock_stock WHERE "new_id" = NEW."id");
        INSERT INTO quorate_undo (transaction_id, branch, table_name) SELECT transaction_id, branch, 'stock' FROM quorate_branch
          WHERE NOT (OLD."id" COLLATE BINARY IS NEW."id" AND OLD."name" COLLATE BINARY IS NEW."name");
        INSERT INTO quorate_undo_stock (seq, "old_id", "old_name", "new_id", "new_name") SELECT last_insert_rowid(), OLD."id", OLD."name", NEW."id", NEW."name" FROM quorate_branch WHERE NOT (OLD."id" COLLATE BINARY IS NEW."id" AND OLD."name" COLLATE BINARY IS NEW."name");
      END;

CREATE TRIGGER quorate_d_stock AFTER DELETE ON stock
        WHEN NOT EXISTS (SELECT 1 FROM quorate_branch WHERE transaction_id = 'quorate undoes ') BEGIN
        SELECT RAISE(ABORT, 'a distributed transaction has changed this row, and has not ended; try again') FROM quorate_lock_stock
          WHERE "new_id" = OLD."id" AND transaction_id IS NOT (SELECT transaction_id FROM quorate_branch);
        INSERT INTO quorate_lock_stock SELECT OLD."id", transaction_id, branch FROM quorate_branch
          WHERE TRUE AND NOT EXISTS (SELECT 1 FROM quorate_lock_stock WHERE "new_id" = OLD."id");
        INSERT INTO quorate_undo (transaction_id, branch, table_name) SELECT transaction_id, branch, 'stock' FROM quorate_branch
          WHERE TRUE;
        INSERT INTO quorate_undo_stock (seq, "old_id", "old_name") SELECT last_insert_rowid(), OLD."id", OLD."name" FROM quorate_branch WHERE TRUE;
      END;

INSERT INTO quorate_fence (transaction_id, branch, operation, inserted_by, result, created) VALUES
  ('stored-2', 'b', 'run', 'run', NULL, '2027-01-08 15:39:23'),
  ('stored-3', 'b', 'run', 'run', NULL, '2027-01-08 15:39:23');

INSERT INTO quorate_undo (transaction_id, branch, table_name) VALUES
  ('stored-2', 'b', 'stock'),
  ('stored-2', 'b', 'stock'),
  ('stored-3', 'b', 'stock'),
  ('stored-3', 'b', 'stock');

INSERT INTO quorate_undo_stock (seq, old_id, new_id, old_name, new_name) VALUES
  (1, 2, 2, 'b', 'x'),
  (2, 2, NULL, 'x', NULL),
  (3, 3, 3, 'c', 'x'),
  (4, 3, NULL, 'x', NULL);

INSERT INTO quorate_lock_stock (new_id, transaction_id, branch) VALUES
  (2, 'stored-2', 'b'),
  (3, 'stored-3', 'b');
