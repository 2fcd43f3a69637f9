-- Written by release 0.1.0 (8ede0d96) on SQLite. Do not regenerate. Each saga stopped in its third step, `ship`, and is
-- named after its two completed steps. `aborting` completed `db1` and `db2`, and an operator then aborted it.
CREATE TABLE quorate_transactions (id text NOT NULL PRIMARY KEY, name text NOT NULL, state varchar(10) NOT NULL, token bigint NOT NULL, owner text, input text NOT NULL, output text, attempts integer NOT NULL, problem text, began bigint NOT NULL, due bigint NOT NULL);
INSERT INTO quorate_transactions VALUES ('db1-db2', 'db1-db2', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799422770710, 1799422770722);
INSERT INTO quorate_transactions VALUES ('tcc-db2', 'tcc-db2', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799422770724, 1799422770731);
INSERT INTO quorate_transactions VALUES ('call-db2', 'call-db2', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799422770731, 1799422770738);
INSERT INTO quorate_transactions VALUES ('db1-tcc', 'db1-tcc', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799422770739, 1799422770745);
INSERT INTO quorate_transactions VALUES ('aborting', 'aborting', 'aborting', 1, NULL, '{}', '{"error":{"code":"aborted-by-operator","message":"an operator aborted it","outcome":"failed"}}', 0, NULL, 1799422770746, 1799422770754);
CREATE INDEX quorate_transactions_due ON quorate_transactions (due);
CREATE TABLE quorate_transactions_steps (transaction_id text NOT NULL, step text NOT NULL, value text NOT NULL, PRIMARY KEY (transaction_id, step));
INSERT INTO quorate_transactions_steps VALUES ('tcc-db2', 'tcc', '{"value":"tcc"}');
INSERT INTO quorate_transactions_steps VALUES ('call-db2', 'call', '{"value":"call"}');
INSERT INTO quorate_transactions_steps VALUES ('db1-tcc', 'tcc', '{"value":"tcc"}');
CREATE TABLE quorate_fence (transaction_id text NOT NULL, branch text NOT NULL, operation text NOT NULL, inserted_by text NOT NULL, result text, created timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (transaction_id, branch, operation));
INSERT INTO quorate_fence VALUES ('db1-db2', 'db1', 'run', 'run', '"db1"', '2027-01-08 15:39:30');
INSERT INTO quorate_fence VALUES ('db1-db2', 'db2', 'run', 'run', '"db2"', '2027-01-08 15:39:30');
INSERT INTO quorate_fence VALUES ('tcc-db2', 'db2', 'run', 'run', '"db2"', '2027-01-08 15:39:30');
INSERT INTO quorate_fence VALUES ('call-db2', 'db2', 'run', 'run', '"db2"', '2027-01-08 15:39:30');
INSERT INTO quorate_fence VALUES ('db1-tcc', 'db1', 'run', 'run', '"db1"', '2027-01-08 15:39:30');
INSERT INTO quorate_fence VALUES ('aborting', 'db1', 'run', 'run', '"db1"', '2027-01-08 15:39:30');
INSERT INTO quorate_fence VALUES ('aborting', 'db2', 'run', 'run', '"db2"', '2027-01-08 15:39:30');
CREATE INDEX quorate_fence_created ON quorate_fence (created);
