

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

CREATE SCHEMA shop;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE shop.quorate_fence (
    transaction_id character varying(128) NOT NULL,
    branch character varying(128) NOT NULL,
    operation character varying(128) NOT NULL,
    inserted_by character varying(128) NOT NULL,
    result text,
    created timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
);

CREATE TABLE shop.quorate_formats (
    name character varying(128) NOT NULL,
    format integer NOT NULL
);

CREATE TABLE shop.quorate_jobs_children (
    family text NOT NULL COLLATE pg_catalog."C",
    place integer NOT NULL,
    state character varying(7),
    outcome text
);

CREATE TABLE shop.quorate_jobs_jobs (
    seq bigint NOT NULL,
    added_at bigint NOT NULL,
    moment bigint NOT NULL,
    run_at bigint,
    finished_at bigint,
    attempts integer DEFAULT 0 NOT NULL,
    token integer DEFAULT 0 NOT NULL,
    children integer NOT NULL,
    tier integer NOT NULL,
    stage smallint NOT NULL,
    standing smallint DEFAULT 0 NOT NULL,
    priority smallint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    path text NOT NULL COLLATE pg_catalog."C",
    job_key text COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    claim text COLLATE pg_catalog."C",
    family text COLLATE pg_catalog."C",
    parent text,
    input text NOT NULL,
    meta text NOT NULL,
    progress text,
    checkpoint text,
    outcome text
)
WITH (autovacuum_vacuum_scale_factor='0.02');

ALTER TABLE shop.quorate_jobs_jobs ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME shop.quorate_jobs_jobs_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE shop.quorate_jobs_notes (
    seq bigint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    path text COLLATE pg_catalog."C",
    moment bigint NOT NULL
);

ALTER TABLE shop.quorate_jobs_notes ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME shop.quorate_jobs_notes_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE shop.quorate_jobs_queues (
    queue text NOT NULL COLLATE pg_catalog."C",
    paused smallint DEFAULT 0 NOT NULL
);

CREATE TABLE shop.quorate_jobs_rates (
    line text NOT NULL COLLATE pg_catalog."C",
    queue text NOT NULL COLLATE pg_catalog."C",
    full_at double precision NOT NULL
);

CREATE TABLE shop.quorate_jobs_schedules (
    queue text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    body text NOT NULL
);

CREATE TABLE shop.quorate_jobs_sizes (
    seq bigint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    amount bigint NOT NULL
);

ALTER TABLE shop.quorate_jobs_sizes ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME shop.quorate_jobs_sizes_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE shop.quorate_rate_limits (
    id character varying(128) NOT NULL,
    full_at bigint NOT NULL,
    debt bigint DEFAULT 0 NOT NULL
);

CREATE TABLE shop.quorate_store_entries (
    path text NOT NULL COLLATE pg_catalog."C",
    revision bigint NOT NULL,
    owner text COLLATE pg_catalog."C",
    base64 text NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.02');

CREATE TABLE shop.quorate_store_head (
    id integer NOT NULL,
    revision bigint NOT NULL
);

CREATE TABLE shop.quorate_store_sessions (
    id text NOT NULL COLLATE pg_catalog."C",
    ends_at bigint NOT NULL
);

CREATE TABLE shop.quorate_stream_entries (
    path text NOT NULL COLLATE pg_catalog."C",
    revision bigint NOT NULL,
    owner text COLLATE pg_catalog."C",
    base64 text NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.02');

CREATE TABLE shop.quorate_stream_head (
    id integer NOT NULL,
    revision bigint NOT NULL
);

CREATE TABLE shop.quorate_stream_partitions (
    part text NOT NULL COLLATE pg_catalog."C",
    start_at bigint DEFAULT 0 NOT NULL,
    end_at bigint DEFAULT 0 NOT NULL,
    bytes bigint DEFAULT 0 NOT NULL,
    last_at bigint DEFAULT 0 NOT NULL
);

CREATE TABLE shop.quorate_stream_pending (
    seq bigint NOT NULL,
    appended_at bigint NOT NULL,
    version bigint,
    bytes integer NOT NULL,
    part text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    record_key text COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    headers text NOT NULL,
    data text NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.02');

ALTER TABLE shop.quorate_stream_pending ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME shop.quorate_stream_pending_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE shop.quorate_stream_positions (
    name character varying(128) NOT NULL,
    owner character varying(128) NOT NULL,
    place bigint NOT NULL,
    seek character varying(128) NOT NULL,
    death text
);

CREATE TABLE shop.quorate_stream_records (
    place bigint NOT NULL,
    appended_at bigint NOT NULL,
    version bigint,
    bytes integer NOT NULL,
    part text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    record_key text COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    headers text NOT NULL,
    data text NOT NULL
);

CREATE TABLE shop.quorate_stream_sessions (
    id text NOT NULL COLLATE pg_catalog."C",
    ends_at bigint NOT NULL
);

CREATE TABLE shop.quorate_stream_streams (
    name text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    parts integer NOT NULL,
    hash text NOT NULL COLLATE pg_catalog."C",
    versioned smallint NOT NULL,
    max_bytes bigint,
    max_age_ms bigint
);

CREATE TABLE shop.quorate_stream_versions (
    path text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);

CREATE TABLE shop.quorate_transactions (
    id character varying(128) NOT NULL,
    name character varying(128) NOT NULL,
    state character varying(10) NOT NULL,
    token bigint NOT NULL,
    owner character varying(128),
    input text NOT NULL,
    output text,
    attempts integer NOT NULL,
    problem text,
    began bigint NOT NULL,
    due bigint NOT NULL
);

CREATE TABLE shop.quorate_transactions_steps (
    transaction_id character varying(128) NOT NULL,
    step character varying(128) NOT NULL,
    value text NOT NULL
);

INSERT INTO shop.quorate_fence VALUES ('t-1', 'debit', 'run', 'run', 'bigints:{"value":{"left":"5"},"bigints":[["left"]]}', '2027-01-04 10:02:24.439008+00');

INSERT INTO shop.quorate_formats VALUES ('quorate_jobs_queues', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_jobs_schedules', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_jobs_rates', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_jobs_sizes', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_jobs_notes', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_jobs_children', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_jobs_jobs', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_head', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_sessions', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_entries', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_positions', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_streams', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_partitions', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_versions', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_pending', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_stream_records', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_store_sessions', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_store_entries', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_transactions', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_transactions_steps', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_rate_limits', 1);
INSERT INTO shop.quorate_formats VALUES ('quorate_fence', 1);

INSERT INTO shop.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (2, 1799056944484, 1799056944637998, 1799056944484, 1799056944637, 1, 2000000000, 0, 0, 6, 2, 0, 'tokens', 'tokens/f934f61105f91ae7d09f-7', 'ann', NULL, 'f934f61105f91ae7d09f-9', NULL, NULL, 'null', '', NULL, NULL, '{"result":1799056944549001}');
INSERT INTO shop.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (4, 1799056945480, 1799056944221000, 1799056945480, 1799056944221, 1, 31831344, 0, 0, 7, 0, 0, 'moved', 'moved/dead', NULL, NULL, NULL, NULL, NULL, '"mail"', '{"hasOwnId":true}', NULL, '{"page":7}', '{"error":{"name":"FinalError","message":"no such address","code":"final","stack":"at send (mails.js:1:1)"}}');
INSERT INTO shop.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (5, 1799056945560, 1799056945560, 2799056945560, NULL, 0, 0, 0, 0, 0, 0, 0, 'drafts', 'drafts/draft', 'post', 'drafts/post', NULL, NULL, NULL, '"draft"', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO shop.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (6, 1799056945586, 1799056945586, 2799056945586, NULL, 0, 0, 0, 0, 0, 0, 0, 'debounced', 'debounced/f934f61105f91ae7d09f-b', 'post', 'debounced/post', NULL, NULL, NULL, '"first"', '{"debounceMs":1000000000000}', NULL, NULL, NULL);
INSERT INTO shop.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (7, 1799056945602, 2299056945681, 2299056945681, NULL, 0, 31831346, 0, 0, 3, 2, 0, 'postponed', 'postponed/job', NULL, NULL, 'f934f61105f91ae7d09f-e', NULL, NULL, 'null', '{"hasOwnId":true}', NULL, NULL, '{"putOffUntil":1799056945633}');
INSERT INTO shop.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (8, 1799056945714, 1799056954415, 1799056945714, NULL, 2, 31831346, 0, 0, 5, 2, 0, 'crashed', 'crashed/job', NULL, NULL, 'f934f61105f91ae7d09f-j', NULL, NULL, 'null', '{"hasOwnId":true}', NULL, NULL, '{"crashes":1}');

INSERT INTO shop.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056945371001, 'drafts', 'drafts/post', NULL, 0);
INSERT INTO shop.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056945371002, 'debounced', 'debounced/post', NULL, 0);

INSERT INTO shop.quorate_jobs_queues VALUES ('reports', 0);
INSERT INTO shop.quorate_jobs_queues VALUES ('tokens', 0);
INSERT INTO shop.quorate_jobs_queues VALUES ('moved', 0);
INSERT INTO shop.quorate_jobs_queues VALUES ('debounced', 0);

INSERT INTO shop.quorate_jobs_rates VALUES ('claim:tokens/f934f61105f91ae7d09f-2', 'tokens', 0);
INSERT INTO shop.quorate_jobs_rates VALUES ('token:tokens/reused', 'tokens', 2767225601000);
INSERT INTO shop.quorate_jobs_rates VALUES ('claim:tokens/f934f61105f91ae7d09f-9', 'tokens', 0);
INSERT INTO shop.quorate_jobs_rates VALUES ('claim:postponed/f934f61105f91ae7d09f-d', 'postponed', 0);
INSERT INTO shop.quorate_jobs_rates VALUES ('claim:postponed/f934f61105f91ae7d09f-e', 'postponed', 0);
INSERT INTO shop.quorate_jobs_rates VALUES ('claim:crashed/lost', 'crashed', 0);
INSERT INTO shop.quorate_jobs_rates VALUES ('claim:crashed/f934f61105f91ae7d09f-j', 'crashed', 0);

INSERT INTO shop.quorate_jobs_schedules VALUES ('reports', 'tenant:7', '{"format":1,"definition":{"cron":"0 3 1 1 *","zone":"UTC","missed":"latest","overlap":"wait","maxBacklog":100,"version":0,"input":"changed"},"since":1799056943779,"next":1830308400000,"last":null,"missed":0,"skipped":0,"open":[],"replaced":[[2440919142,1799056943797]],"defended":4060452136,"contestedAt":1799056944196}');

INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (1, 'tokens', 1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (2, 'tokens', -1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (3, 'tokens', 1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (4, 'tokens', -1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (5, 'moved', 1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (6, 'moved', -1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (7, 'drafts', 1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (8, 'debounced', 1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (9, 'postponed', 1);
INSERT INTO shop.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (10, 'crashed', 1);

INSERT INTO shop.quorate_store_entries VALUES ('idempotency/expiry/0002799056944089-b7ba6a5ff1f8ed12da95039ef129b466', 1799056944226895, NULL, '');
INSERT INTO shop.quorate_store_entries VALUES ('idempotency/keys/b7ba6a5ff1f8ed12da95039ef129b466', 1799056944346908, NULL, 'h6Zmb3JtYXQBpG5hbWW7WyJzaG9wIiwicGF5IiwiYW5uIiwicGFpZCJdqGlucHV0U3VtzigN0u6lY2xhaW3ZIDhmMzU4YTRkMTE5MGI1NTc5MGRjYzM0ZWUzOTQzOTE1qWV4cGlyZXNBdM8AAAKLtMt72aphbGl2ZVVudGlszwAAAaLgJqZxqHJlc3BvbnNlgaZvdXRwdXSSpm9iamVjdJKnY2hhcmdlZB4=');
INSERT INTO shop.quorate_store_entries VALUES ('idempotency/expiry/0002799056944416-add33bdcad0c08e529d7f1068fbfe210', 1799056944433083, NULL, '');
INSERT INTO shop.quorate_store_entries VALUES ('idempotency/keys/add33bdcad0c08e529d7f1068fbfe210', 1799056944649757, NULL, 'h6Zmb3JtYXQBpG5hbWW/WyJzaG9wIiwicGF5IiwiYW5uIiwiZGVjbGluZWQiXahpbnB1dFN1bc7SAu+NpWNsYWlt2SAzZGRkNDg1NzgwZTEyYjA3ZmYzODhiOWIwZDZmYmY0Y6lleHBpcmVzQXTPAAACi7TLfSCqYWxpdmVVbnRpbM8AAAGi4CanuKhyZXNwb25zZYSkY29kZahkZWNsaW5lZKdtZXNzYWdlt25vIGFuc3dlciBmcm9tIHRoZSBiYW5rp291dGNvbWWndW5rbm93bqdkZXRhaWxzkqZvYmplY3SSpGJhbmsH');
INSERT INTO shop.quorate_store_entries VALUES ('settings/shop/history/0000000000000001', 1799056944925801, NULL, 'eyJ2ZXJzaW9uIjoxLCJ2YWx1ZSI6eyJwcmljZSI6Mn0sImNoYW5nZWRBdCI6MTc5OTA1Njk0NDY4Nywibm90ZSI6IiJ9');
INSERT INTO shop.quorate_store_entries VALUES ('settings/shop/current', 1799056944997073, NULL, 'eyJ2ZXJzaW9uIjoyLCJ2YWx1ZSI6eyJwcmljZSI6M30sImNoYW5nZWRBdCI6MTc5OTA1Njk0NDk4MSwibm90ZSI6IiJ9');
INSERT INTO shop.quorate_store_entries VALUES ('latest', 1799056945026790, NULL, '');

INSERT INTO shop.quorate_store_head VALUES (1, 1799056945026790);

INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-0/groups/totals-v2', 1799056944532724, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-0.totals-v2/layout', 1799056944650425, NULL, 'eyJjb3VudCI6MSwiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-b.count/owners/0', 1799056946592294, '1799056946574115', 'eyJpZCI6IjMzYjA5ZDU3ZmVkYmYzZTk3NWE2LWMiLCJhZGRyZXNzIjpudWxsLCJ0ZXJtIjoiMzgzMDMyZTNhYjNjZWFjNzY0YWMuMTc5OTA1Njk0NjU3NDExNSJ9');
INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-0/groups/totals-v1', 1799056945558235, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-0.totals-v1/layout', 1799056945588516, NULL, 'eyJjb3VudCI6MSwiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-b/positions/count/0', 1799056947640383, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NDY1OTIyOTQiLCJvZmZzZXQiOjAsImlzQ29weSI6ZmFsc2UsInBhc3NlZCI6eyJvZmZzZXQiOjEwLCJpZCI6IjEwIiwib3BlbiI6WzBdfSwibm90ZSI6IntcImNyYXNoZXNcIjoxfSIsInNlZWsiOm51bGx9');
INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-0/positions/totals-v1/0', 1799056945999423, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NDU3NzA4NDkiLCJvZmZzZXQiOjIsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6MSxcInByaW50XCI6NzE0NzI5ODl9fSIsInNlZWsiOm51bGx9');
INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-0/groups/mail', 1799056946304456, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-0.mail/layout', 1799056946324838, NULL, 'eyJjb3VudCI6MSwiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-0.totals-v2/members/2f6ff6ec58ccf3c27bfa.1799056946313865', 1799056946331058, '1799056946313865', 'eyJpZCI6IjMzYjA5ZDU3ZmVkYmYzZTk3NWE2LTciLCJhZGRyZXNzIjpudWxsLCJ0ZXJtIjoiMmY2ZmY2ZWM1OGNjZjNjMjdiZmEuMTc5OTA1Njk0NjMxMzg2NSIsInByZWZlcnMiOnsiZGVjbGluZXMiOnt9LCJ3YWl0cyI6ZmFsc2UsInNwcmVhZHMiOmZhbHNlLCJpc0ZhaWxpbmciOmZhbHNlLCJpc0ZhaWxpbmdTbG93bHkiOmZhbHNlLCJoYWRTbG93RmFpbHVyZSI6ZmFsc2UsInZlcnNpb24iOjJ9fQ==');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-0.totals-v2/owners/0', 1799056946340633, '1799056946313865', 'eyJpZCI6IjMzYjA5ZDU3ZmVkYmYzZTk3NWE2LTciLCJhZGRyZXNzIjpudWxsLCJ0ZXJtIjoiMmY2ZmY2ZWM1OGNjZjNjMjdiZmEuMTc5OTA1Njk0NjMxMzg2NSJ9');
INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-0/positions/totals-v2/0', 1799056946369282, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NDYzNDA2MzMiLCJvZmZzZXQiOjEsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJjcmFzaGVzXCI6MSxcImxhc3RcIjp7XCJvZmZzZXRcIjowLFwicHJpbnRcIjo5MzkzMTI2OTN9fSIsInNlZWsiOm51bGx9');
INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-0/positions/mail/0', 1799056946497703, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NDYzNTkwNzUiLCJvZmZzZXQiOjIsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6MSxcInByaW50XCI6NzE0NzI5ODl9fSIsInNlZWsiOm51bGx9');
INSERT INTO shop.quorate_stream_entries VALUES ('stream/33b09d57fedbf3e975a6-b/groups/count', 1799056946552203, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-b.count/layout', 1799056946560932, NULL, 'eyJjb3VudCI6MSwiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO shop.quorate_stream_entries VALUES ('shards/stream.33b09d57fedbf3e975a6-b.count/members/383032e3ab3ceac764ac.1799056946574115', 1799056946581958, '1799056946574115', 'eyJpZCI6IjMzYjA5ZDU3ZmVkYmYzZTk3NWE2LWMiLCJhZGRyZXNzIjpudWxsLCJ0ZXJtIjoiMzgzMDMyZTNhYjNjZWFjNzY0YWMuMTc5OTA1Njk0NjU3NDExNSIsInByZWZlcnMiOnsiZGVjbGluZXMiOnt9LCJ3YWl0cyI6ZmFsc2UsInNwcmVhZHMiOnRydWUsImlzRmFpbGluZyI6ZmFsc2UsImlzRmFpbGluZ1Nsb3dseSI6ZmFsc2UsImhhZFNsb3dGYWlsdXJlIjpmYWxzZSwidmVyc2lvbiI6Mn19');

INSERT INTO shop.quorate_stream_head VALUES (1, 1799056947640383);

INSERT INTO shop.quorate_stream_partitions VALUES ('33b09d57fedbf3e975a6-0/0', 0, 2, 131, 1799056945500);
INSERT INTO shop.quorate_stream_partitions VALUES ('33b09d57fedbf3e975a6-1/0', 0, 4, 465, 1799056946277);
INSERT INTO shop.quorate_stream_partitions VALUES ('33b09d57fedbf3e975a6-a/0', 0, 2, 427, 1799056946395);
INSERT INTO shop.quorate_stream_partitions VALUES ('33b09d57fedbf3e975a6-b/0', 0, 11, 420, 1799056946539);

INSERT INTO shop.quorate_stream_records VALUES (0, 1799056944319, 1, 49, '33b09d57fedbf3e975a6-0/0', 'request-1', 'ann', '33b09d57fedbf3e975a6-0/0/kann', '{}', '"ann"');
INSERT INTO shop.quorate_stream_records VALUES (0, 1799056945389, NULL, 111, '33b09d57fedbf3e975a6-1/0', '33b09d57fedbf3e975a6-3', '33b09d57fedbf3e975a6-0/totals', NULL, '{}', '{"mark":"ready","version":2}');
INSERT INTO shop.quorate_stream_records VALUES (1, 1799056945500, 1, 82, '33b09d57fedbf3e975a6-0/0', 'request-1:b51b1f0c60b4afdda99ecdad185bbff8', 'bob', '33b09d57fedbf3e975a6-0/0/kbob', '{}', '"bob"');
INSERT INTO shop.quorate_stream_records VALUES (1, 1799056946153, NULL, 111, '33b09d57fedbf3e975a6-1/0', '33b09d57fedbf3e975a6-5', '33b09d57fedbf3e975a6-0/totals', NULL, '{}', '{"mark":"ready","version":1}');
INSERT INTO shop.quorate_stream_records VALUES (2, 1799056946253, NULL, 130, '33b09d57fedbf3e975a6-1/0', '33b09d57fedbf3e975a6-6', '33b09d57fedbf3e975a6-0/totals', NULL, '{}', '{"mark":"behind","version":2,"wasStopped":true}');
INSERT INTO shop.quorate_stream_records VALUES (3, 1799056946277, NULL, 113, '33b09d57fedbf3e975a6-1/0', '33b09d57fedbf3e975a6-9', '33b09d57fedbf3e975a6-0/totals', NULL, '{}', '{"mark":"started","version":2}');
INSERT INTO shop.quorate_stream_records VALUES (0, 1799056946395, NULL, 197, '33b09d57fedbf3e975a6-a/0', '33b09d57fedbf3e975a6-0:0.0:', 'ann', NULL, '{"quorate-dead":"{\"attempts\":1,\"error\":\"no address\",\"id\":\"request-1\",\"partition\":0,\"offset\":0,\"time\":1799056944319,\"version\":1}"}', '"ann"');
INSERT INTO shop.quorate_stream_records VALUES (1, 1799056946395, NULL, 230, '33b09d57fedbf3e975a6-a/0', '33b09d57fedbf3e975a6-0:0.1:', 'bob', NULL, '{"quorate-dead":"{\"attempts\":1,\"error\":\"no address\",\"id\":\"request-1:b51b1f0c60b4afdda99ecdad185bbff8\",\"partition\":0,\"offset\":1,\"time\":1799056945500,\"version\":1}"}', '"bob"');
INSERT INTO shop.quorate_stream_records VALUES (0, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '0', 'slow', '33b09d57fedbf3e975a6-b/0/g1t0fmeu.o2lpk9.k3cx41', '{}', '0');
INSERT INTO shop.quorate_stream_records VALUES (1, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '1', 'fast', '33b09d57fedbf3e975a6-b/0/g13hu5gr.yal2pv.t2f4vi', '{}', '1');
INSERT INTO shop.quorate_stream_records VALUES (2, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '2', 'fast', '33b09d57fedbf3e975a6-b/0/g1ahpk4b.hforvp.125blhw', '{}', '2');
INSERT INTO shop.quorate_stream_records VALUES (3, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '3', 'fast', '33b09d57fedbf3e975a6-b/0/g1sfgdxh.10jt5ts.wo7wd', '{}', '3');
INSERT INTO shop.quorate_stream_records VALUES (4, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '4', 'fast', '33b09d57fedbf3e975a6-b/0/g1lvqnlc.shs5c8.aozybz', '{}', '4');
INSERT INTO shop.quorate_stream_records VALUES (5, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '5', 'fast', '33b09d57fedbf3e975a6-b/0/gj1571p.xgsgs2.p1oq23', '{}', '5');
INSERT INTO shop.quorate_stream_records VALUES (6, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '6', 'fast', '33b09d57fedbf3e975a6-b/0/gulyg4l.be6ves.kwfc6', '{}', '6');
INSERT INTO shop.quorate_stream_records VALUES (7, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '7', 'fast', '33b09d57fedbf3e975a6-b/0/g1ij90a8.1aduock.12ix5c0', '{}', '7');
INSERT INTO shop.quorate_stream_records VALUES (8, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '8', 'fast', '33b09d57fedbf3e975a6-b/0/g1syr464.yarev0.1xc0tjq', '{}', '8');
INSERT INTO shop.quorate_stream_records VALUES (9, 1799056946539, NULL, 38, '33b09d57fedbf3e975a6-b/0', '9', 'fast', '33b09d57fedbf3e975a6-b/0/gjqxldx.10tg9bn.1rqly5i', '{}', '9');
INSERT INTO shop.quorate_stream_records VALUES (10, 1799056946539, NULL, 40, '33b09d57fedbf3e975a6-b/0', '10', 'fast', '33b09d57fedbf3e975a6-b/0/g14wacxg.faq4yt.tpi6gl', '{}', '10');

INSERT INTO shop.quorate_stream_sessions VALUES ('1799056946313865', 1799056954307);
INSERT INTO shop.quorate_stream_sessions VALUES ('1799056946574115', 1799056954577);

INSERT INTO shop.quorate_stream_streams VALUES ('orders', '33b09d57fedbf3e975a6-0', 1, 'murmur3', 1, 1000000000, NULL);
INSERT INTO shop.quorate_stream_streams VALUES ('quorate.projections', '33b09d57fedbf3e975a6-1', 1, 'murmur3', 0, NULL, NULL);
INSERT INTO shop.quorate_stream_streams VALUES ('orders.mail.dead', '33b09d57fedbf3e975a6-a', 1, 'murmur3', 0, NULL, NULL);
INSERT INTO shop.quorate_stream_streams VALUES ('clicks', '33b09d57fedbf3e975a6-b', 1, 'murmur3', 0, 1000000000, NULL);

INSERT INTO shop.quorate_stream_versions VALUES ('33b09d57fedbf3e975a6-0/0/kann', 1);
INSERT INTO shop.quorate_stream_versions VALUES ('33b09d57fedbf3e975a6-0/0/rrequest-1', 1);
INSERT INTO shop.quorate_stream_versions VALUES ('33b09d57fedbf3e975a6-0/0/kbob', 1);
INSERT INTO shop.quorate_stream_versions VALUES ('33b09d57fedbf3e975a6-0/0/rrequest-1:b51b1f0c60b4afdda99ecdad185bbff8', 1);

INSERT INTO shop.quorate_transactions VALUES ('subscription', 'subscription~v2', 'open', 3, NULL, '{"value":[]}', NULL, 0, NULL, 1799056943931, 4952656944663);
INSERT INTO shop.quorate_transactions VALUES ('purchase', 'purchase', 'open', 1, NULL, '{"value":"1180591620717411303424","bigints":[[]]}', NULL, 0, NULL, 1799056944644, 4952656944920);
INSERT INTO shop.quorate_transactions VALUES ('reminder', 'reminder', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799056944617, 4952656944972);
INSERT INTO shop.quorate_transactions VALUES ('unstarted', 'unstarted', 'open', 1, NULL, '{"value":"hello"}', NULL, 0, NULL, 1799056945002, 1799056945004);
INSERT INTO shop.quorate_transactions VALUES ('shipment', 'shipment', 'open', 1, '112css0-7u2shw-oiy8hv-1uabd5h', '{}', NULL, 0, NULL, 1799056944687, 1799056956039);

INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~event paid', '{"ageMs":333,"sequence":1,"result":"{\"value\":2}","id":"payment-2"}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~run', '{"number":2,"firstToken":2,"input":"{\"value\":[1]}","received":["paid ~id payment-1"]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~pause 2', '{"attempts":0,"steps":[],"sagaTimeoutMs":null}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~begin bill ~2.1', '{"claim":3,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', 'bill ~2.1', '{"order":1,"claim":3,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~begin paid (event) ~2.1', '{"claim":3,"duties":[],"wait":{"type":"event","name":"paid","untilAgeMs":null}}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~event paid ~2', '{"ageMs":512,"sequence":2,"result":"{\"value\":3}","id":"payment-3","slot":2}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', 'paid (event) ~2.1', '{"value":2,"order":2,"claim":3,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~begin paid (event) ~2.2', '{"claim":3,"duties":[],"wait":{"type":"event","name":"paid","untilAgeMs":null}}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~event paid ~3', '{"ageMs":607,"sequence":3,"result":"{\"value\":4}","id":"payment-4","slot":3}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', 'paid (event) ~2.2', '{"value":3,"order":3,"slot":2,"claim":3,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~begin go (event) ~2.1', '{"claim":3,"duties":[],"wait":{"type":"event","name":"go","untilAgeMs":null}}');
INSERT INTO shop.quorate_transactions_steps VALUES ('reminder', '~begin go (event)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"go","untilAgeMs":null},"sagaTimeoutMs":null}');
INSERT INTO shop.quorate_transactions_steps VALUES ('purchase', '~begin price', '{"claim":1,"duties":[],"sagaTimeoutMs":null}');
INSERT INTO shop.quorate_transactions_steps VALUES ('subscription', '~pause 3', '{"attempts":0,"steps":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('reminder', '~begin patience (sleep)', '{"claim":1,"duties":[],"wait":{"type":"sleep","name":"patience","untilAgeMs":9}}');
INSERT INTO shop.quorate_transactions_steps VALUES ('shipment', '~begin ship', '{"claim":1,"duties":[],"untilAgeMs":1000000000001,"sagaTimeoutMs":null}');
INSERT INTO shop.quorate_transactions_steps VALUES ('purchase', 'price', '{"value":"1180591620717411303425","bigints":[[]],"order":1,"claim":1,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('purchase', '~begin buy', '{"claim":1,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('purchase', 'buy', '{"error":{"step":"buy","code":"final","message":"none left","outcome":"failed","thrown":{"classes":["SoldOut","FinalError","QuorateError"],"isQuorate":true,"listed":{"key":"SoldOut"},"data":{"code":"final","outcome":"failed","name":"SoldOut","left":"1180591620717411303424","since":"1970-01-01T00:00:00.007Z","message":"none left"},"bigints":[["left"]],"dates":[["since"]],"isPartial":true,"isWhole":true}},"hadEffect":false,"effect":"none","order":2,"claim":1,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('purchase', '~begin go (event)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"go","untilAgeMs":null}}');
INSERT INTO shop.quorate_transactions_steps VALUES ('reminder', 'patience (sleep)', '{"order":1,"claim":1,"duties":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('reminder', '~begin go (event) ~2', '{"claim":1,"duties":[],"replaces":"go (event)","wait":{"type":"event","name":"go","untilAgeMs":null}}');
INSERT INTO shop.quorate_transactions_steps VALUES ('purchase', '~pause 1', '{"attempts":0,"steps":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('reminder', '~pause 1', '{"attempts":0,"steps":[]}');
INSERT INTO shop.quorate_transactions_steps VALUES ('unstarted', '~pause 1', '{"attempts":0,"steps":[],"sagaTimeoutMs":null}');

SELECT pg_catalog.setval('shop.quorate_jobs_jobs_seq_seq', 8, true);

SELECT pg_catalog.setval('shop.quorate_jobs_notes_seq_seq', 1799056945371002, true);

SELECT pg_catalog.setval('shop.quorate_jobs_sizes_seq_seq', 10, true);

SELECT pg_catalog.setval('shop.quorate_stream_pending_seq_seq', 1, false);

ALTER TABLE ONLY shop.quorate_fence
    ADD CONSTRAINT quorate_fence_pkey PRIMARY KEY (transaction_id, branch, operation);

ALTER TABLE ONLY shop.quorate_formats
    ADD CONSTRAINT quorate_formats_pkey PRIMARY KEY (name);

ALTER TABLE ONLY shop.quorate_jobs_children
    ADD CONSTRAINT quorate_jobs_children_pkey PRIMARY KEY (family, place);

ALTER TABLE ONLY shop.quorate_jobs_jobs
    ADD CONSTRAINT quorate_jobs_jobs_path_key UNIQUE (path);

ALTER TABLE ONLY shop.quorate_jobs_jobs
    ADD CONSTRAINT quorate_jobs_jobs_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY shop.quorate_jobs_notes
    ADD CONSTRAINT quorate_jobs_notes_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY shop.quorate_jobs_queues
    ADD CONSTRAINT quorate_jobs_queues_pkey PRIMARY KEY (queue);

ALTER TABLE ONLY shop.quorate_jobs_rates
    ADD CONSTRAINT quorate_jobs_rates_pkey PRIMARY KEY (line);

ALTER TABLE ONLY shop.quorate_jobs_schedules
    ADD CONSTRAINT quorate_jobs_schedules_pkey PRIMARY KEY (queue, name);

ALTER TABLE ONLY shop.quorate_jobs_sizes
    ADD CONSTRAINT quorate_jobs_sizes_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY shop.quorate_rate_limits
    ADD CONSTRAINT quorate_rate_limits_pkey PRIMARY KEY (id);

ALTER TABLE ONLY shop.quorate_store_entries
    ADD CONSTRAINT quorate_store_entries_pkey PRIMARY KEY (path);

ALTER TABLE ONLY shop.quorate_store_head
    ADD CONSTRAINT quorate_store_head_pkey PRIMARY KEY (id);

ALTER TABLE ONLY shop.quorate_store_sessions
    ADD CONSTRAINT quorate_store_sessions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY shop.quorate_stream_entries
    ADD CONSTRAINT quorate_stream_entries_pkey PRIMARY KEY (path);

ALTER TABLE ONLY shop.quorate_stream_head
    ADD CONSTRAINT quorate_stream_head_pkey PRIMARY KEY (id);

ALTER TABLE ONLY shop.quorate_stream_partitions
    ADD CONSTRAINT quorate_stream_partitions_pkey PRIMARY KEY (part);

ALTER TABLE ONLY shop.quorate_stream_pending
    ADD CONSTRAINT quorate_stream_pending_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY shop.quorate_stream_positions
    ADD CONSTRAINT quorate_stream_positions_pkey PRIMARY KEY (name);

ALTER TABLE ONLY shop.quorate_stream_records
    ADD CONSTRAINT quorate_stream_records_id_part_key UNIQUE (id, part);

ALTER TABLE ONLY shop.quorate_stream_records
    ADD CONSTRAINT quorate_stream_records_pkey PRIMARY KEY (part, place);

ALTER TABLE ONLY shop.quorate_stream_sessions
    ADD CONSTRAINT quorate_stream_sessions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY shop.quorate_stream_streams
    ADD CONSTRAINT quorate_stream_streams_pkey PRIMARY KEY (name);

ALTER TABLE ONLY shop.quorate_stream_versions
    ADD CONSTRAINT quorate_stream_versions_pkey PRIMARY KEY (path);

ALTER TABLE ONLY shop.quorate_transactions
    ADD CONSTRAINT quorate_transactions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY shop.quorate_transactions_steps
    ADD CONSTRAINT quorate_transactions_steps_pkey PRIMARY KEY (transaction_id, step);

CREATE INDEX quorate_fence_created ON shop.quorate_fence USING btree (created);

CREATE INDEX quorate_jobs_jobs_line ON shop.quorate_jobs_jobs USING btree (line, standing, seq) WHERE (line IS NOT NULL);

CREATE INDEX quorate_jobs_jobs_order ON shop.quorate_jobs_jobs USING btree (queue, stage, tier, moment, seq);

CREATE INDEX quorate_jobs_notes_order ON shop.quorate_jobs_notes USING btree (queue, moment, seq);

CREATE INDEX quorate_jobs_rates_order ON shop.quorate_jobs_rates USING btree (queue, full_at);

CREATE INDEX quorate_jobs_sizes_order ON shop.quorate_jobs_sizes USING btree (queue);

CREATE INDEX quorate_store_entries_owner ON shop.quorate_store_entries USING btree (owner) WHERE (owner IS NOT NULL);

CREATE INDEX quorate_stream_entries_owner ON shop.quorate_stream_entries USING btree (owner) WHERE (owner IS NOT NULL);

CREATE INDEX quorate_stream_pending_id ON shop.quorate_stream_pending USING btree (id);

CREATE INDEX quorate_stream_pending_line ON shop.quorate_stream_pending USING btree (line, version) WHERE (line IS NOT NULL);

CREATE INDEX quorate_stream_pending_order ON shop.quorate_stream_pending USING btree (part, seq);

CREATE INDEX quorate_stream_records_line ON shop.quorate_stream_records USING btree (line, version) WHERE (line IS NOT NULL);

CREATE INDEX quorate_transactions_due ON shop.quorate_transactions USING btree (due);

