-- Written by release 0.1.0 (8ede0d96): the installed table `stock`, and two open branches that updated and then
-- deleted the rows (2, 'b') and (3, 'c'). Do not regenerate. An empty line separates the statements.

CREATE TABLE stock (id int PRIMARY KEY, name varchar(9));

INSERT INTO stock VALUES (1, 'a');

CREATE TABLE IF NOT EXISTS quorate_fence (transaction_id varchar(128) NOT NULL, branch varchar(128) NOT NULL, operation varchar(128) NOT NULL, inserted_by varchar(128) NOT NULL, result text, created timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (transaction_id, branch, operation));

CREATE INDEX IF NOT EXISTS quorate_fence_created ON quorate_fence (created);

CREATE TABLE IF NOT EXISTS quorate_undo (seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, transaction_id varchar(128) NOT NULL, branch varchar(128) NOT NULL, table_name varchar(128) NOT NULL);

CREATE INDEX IF NOT EXISTS quorate_undo_transaction_id ON quorate_undo (transaction_id);

CREATE TABLE quorate_undo_stock (seq bigint NOT NULL PRIMARY KEY, "old_id" integer, "new_id" integer, "old_name" character varying(9) COLLATE "default", "new_name" character varying(9) COLLATE "default");

CREATE TABLE quorate_lock_stock ("new_id" integer, transaction_id varchar(128) NOT NULL, branch varchar(128) NOT NULL);

CREATE UNIQUE INDEX quorate_k_stock ON quorate_lock_stock ("new_id");

CREATE INDEX quorate_t_stock ON quorate_lock_stock (transaction_id, branch);

CREATE OR REPLACE FUNCTION quorate_undo_stock() RETURNS trigger LANGUAGE plpgsql AS $quorate$
    DECLARE
      tx text := COALESCE(current_setting('quorate.transaction', true), '');
      is_recorded boolean := tx <> '';
      holder text;
      number bigint;
    BEGIN
      IF tx = 'quorate undoes ' THEN RETURN NULL; END IF;
      IF TG_OP = 'TRUNCATE' THEN
        IF is_recorded OR EXISTS (SELECT FROM quorate_lock_stock) THEN
          RAISE EXCEPTION 'TRUNCATE cannot be undone, and distributed transactions work at stock; use DELETE';
        END IF;
        RETURN NULL;
      END IF;
      IF TG_OP = 'UPDATE' THEN is_recorded := is_recorded AND NOT record_image_eq(OLD, NEW); END IF;
      IF TG_OP <> 'INSERT' THEN 
      IF is_recorded THEN
        INSERT INTO quorate_lock_stock VALUES (OLD."id", tx, current_setting('quorate.branch')) ON CONFLICT DO NOTHING;
      END IF;
      SELECT transaction_id INTO holder FROM quorate_lock_stock WHERE "new_id" = OLD."id";
      IF holder <> tx THEN RAISE lock_not_available USING MESSAGE = 'a distributed transaction has changed this row, and has not ended; try again', TABLE = 'stock'; END IF; END IF;
      IF TG_OP <> 'DELETE' THEN 
      IF is_recorded THEN
        INSERT INTO quorate_lock_stock VALUES (NEW."id", tx, current_setting('quorate.branch')) ON CONFLICT DO NOTHING;
      END IF;
      SELECT transaction_id INTO holder FROM quorate_lock_stock WHERE "new_id" = NEW."id";
      IF holder <> tx THEN RAISE lock_not_available USING MESSAGE = 'a distributed transaction has changed this row, and has not ended; try again', TABLE = 'stock'; END IF; END IF;
      IF is_recorded THEN
        INSERT INTO quorate_undo (transaction_id, branch, table_name) VALUES (tx, current_setting('quorate.branch'), 'stock')
          RETURNING seq INTO number;
        INSERT INTO quorate_undo_stock (seq, "old_id", "new_id", "old_name", "new_name") VALUES (number, OLD."id", NEW."id", OLD."name", NEW."name");
      END IF;
      RETURN NULL;
    END$quorate$;

CREATE TRIGGER quorate_stock AFTER INSERT OR UPDATE OR DELETE ON stock FOR EACH ROW EXECUTE FUNCTION quorate_undo_stock();

CREATE TRIGGER quorate_t_stock BEFORE TRUNCATE ON stock FOR EACH STATEMENT EXECUTE FUNCTION quorate_undo_stock();

INSERT INTO quorate_fence (transaction_id, branch, operation, inserted_by, result, created) VALUES
  ('stored-2', 'b', 'run', 'run', NULL, '2027-01-08 15:39:24'),
  ('stored-3', 'b', 'run', 'run', NULL, '2027-01-08 15:39:24');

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
