-- Written by release 0.1.0 (8ede0d96): the installed table `stock`, and two open branches that updated and then
-- deleted the rows (2, 'b') and (3, 'c'). Do not regenerate. An empty line separates the statements.

CREATE TABLE stock (id int PRIMARY KEY, name varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci);

INSERT INTO stock VALUES (1, 'a');

CREATE TABLE IF NOT EXISTS quorate_fence (transaction_id varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, branch varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, operation varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, inserted_by varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, result longtext CHARACTER SET utf8mb4, created timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (transaction_id, branch, operation), INDEX quorate_fence_created (created));

CREATE TABLE IF NOT EXISTS quorate_undo (seq bigint AUTO_INCREMENT PRIMARY KEY, transaction_id varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, branch varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, table_name varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, INDEX quorate_undo_transaction_id (transaction_id));

CREATE TABLE quorate_undo_stock (seq bigint NOT NULL PRIMARY KEY, `old_id` int NULL, `new_id` int NULL, `old_name` varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci NULL, `new_name` varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci NULL);

CREATE TABLE quorate_lock_stock (`new_id` int NULL, transaction_id varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL, branch varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL);

CREATE UNIQUE INDEX quorate_k_stock ON quorate_lock_stock (`new_id`);

CREATE INDEX quorate_t_stock ON quorate_lock_stock (transaction_id, branch);

CREATE TRIGGER quorate_i_stock AFTER INSERT ON stock FOR EACH ROW BEGIN
        DECLARE tx, holder varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
        DECLARE is_recorded boolean;
        SET tx = COALESCE(@quorate_transaction, '');
        SET is_recorded = tx <> '' AND TRUE;
        IF tx <> 'quorate undoes ' THEN
        IF is_recorded THEN
          INSERT INTO quorate_lock_stock VALUES (NEW.`id`, tx, @quorate_branch) ON DUPLICATE KEY UPDATE branch = branch;
        END IF;
        SET holder = (SELECT transaction_id FROM quorate_lock_stock WHERE `new_id` = NEW.`id` LOCK IN SHARE MODE);
        IF holder <> tx THEN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = 'a distributed transaction has changed this row, and has not ended; try again'; END IF;
          IF is_recorded THEN
            INSERT INTO quorate_undo (transaction_id, branch, table_name) VALUES (tx, @quorate_branch, 'stock');
            INSERT INTO quorate_undo_stock (seq, `new_id`, `new_name`) VALUES (LAST_INSERT_ID(), NEW.`id`, NEW.`name`);
          END IF;
        END IF;
      END;

CREATE TRIGGER quorate_u_stock AFTER UPDATE ON stock FOR EACH ROW BEGIN
        DECLARE tx, holder varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
        DECLARE is_recorded boolean;
        SET tx = COALESCE(@quorate_transaction, '');
        SET is_recorded = tx <> '' AND NOT (OLD.`id` <=> NEW.`id` AND CAST(OLD.`name` AS BINARY) <=> CAST(NEW.`name` AS BINARY));
        IF tx <> 'quorate undoes ' THEN
        IF is_recorded THEN
          INSERT INTO quorate_lock_stock VALUES (OLD.`id`, tx, @quorate_branch) ON DUPLICATE KEY UPDATE branch = branch;
        END IF;
        SET holder = (SELECT transaction_id FROM quorate_lock_stock WHERE `new_id` = OLD.`id` LOCK IN SHARE MODE);
        IF holder <> tx THEN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = 'a distributed transaction has changed this row, and has not ended; try again'; END IF;
        IF is_recorded THEN
          INSERT INTO quorate_lock_stock VALUES (NEW.`id`, tx, @quorate_branch) ON DUPLICATE KEY UPDATE branch = branch;
        END IF;
        SET holder = (SELECT transaction_id FROM quorate_lock_stock WHERE `new_id` = NEW.`id` LOCK IN SHARE MODE);
        IF holder <> tx THEN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = 'a distributed transaction has changed this row, and has not ended; try again'; END IF;
          IF is_recorded THEN
            INSERT INTO quorate_undo (transaction_id, branch, table_name) VALUES (tx, @quorate_branch, 'stock');
            INSERT INTO quorate_undo_stock (seq, `old_id`, `old_name`, `new_id`, `new_name`) VALUES (LAST_INSERT_ID(), OLD.`id`, OLD.`name`, NEW.`id`, NEW.`name`);
          END IF;
        END IF;
      END;

CREATE TRIGGER quorate_d_stock AFTER DELETE ON stock FOR EACH ROW BEGIN
        DECLARE tx, holder varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
        DECLARE is_recorded boolean;
        SET tx = COALESCE(@quorate_transaction, '');
        SET is_recorded = tx <> '' AND TRUE;
        IF tx <> 'quorate undoes ' THEN
        IF is_recorded THEN
          INSERT INTO quorate_lock_stock VALUES (OLD.`id`, tx, @quorate_branch) ON DUPLICATE KEY UPDATE branch = branch;
        END IF;
        SET holder = (SELECT transaction_id FROM quorate_lock_stock WHERE `new_id` = OLD.`id` LOCK IN SHARE MODE);
        IF holder <> tx THEN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = 'a distributed transaction has changed this row, and has not ended; try again'; END IF;
          IF is_recorded THEN
            INSERT INTO quorate_undo (transaction_id, branch, table_name) VALUES (tx, @quorate_branch, 'stock');
            INSERT INTO quorate_undo_stock (seq, `old_id`, `old_name`) VALUES (LAST_INSERT_ID(), OLD.`id`, OLD.`name`);
          END IF;
        END IF;
      END;

INSERT INTO quorate_fence (transaction_id, branch, operation, inserted_by, result, created) VALUES
  ('stored-2', 'b', 'run', 'run', NULL, '2027-01-08 15:39:30'),
  ('stored-3', 'b', 'run', 'run', NULL, '2027-01-08 15:39:30');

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
