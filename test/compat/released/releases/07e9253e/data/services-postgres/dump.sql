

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

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE public.deposits (
    version integer,
    amount integer
);

CREATE TABLE public.quorate_formats (
    name character varying(128) NOT NULL,
    format integer NOT NULL
);

CREATE TABLE public.quorate_jobs_children (
    family text NOT NULL COLLATE pg_catalog."C",
    place integer NOT NULL,
    state character varying(7),
    outcome text
);

CREATE TABLE public.quorate_jobs_jobs (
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

ALTER TABLE public.quorate_jobs_jobs ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_jobs_jobs_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_jobs_notes (
    seq bigint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    path text COLLATE pg_catalog."C",
    moment bigint NOT NULL
);

ALTER TABLE public.quorate_jobs_notes ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_jobs_notes_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_jobs_queues (
    queue text NOT NULL COLLATE pg_catalog."C",
    paused smallint DEFAULT 0 NOT NULL
);

CREATE TABLE public.quorate_jobs_rates (
    line text NOT NULL COLLATE pg_catalog."C",
    queue text NOT NULL COLLATE pg_catalog."C",
    full_at double precision NOT NULL
);

CREATE TABLE public.quorate_jobs_schedules (
    queue text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    body text NOT NULL
);

CREATE TABLE public.quorate_jobs_sizes (
    seq bigint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    amount bigint NOT NULL
);

ALTER TABLE public.quorate_jobs_sizes ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_jobs_sizes_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_rate_limits (
    id character varying(128) NOT NULL,
    full_at bigint NOT NULL,
    debt bigint DEFAULT 0 NOT NULL
);

CREATE TABLE public.quorate_store_entries (
    path text NOT NULL COLLATE pg_catalog."C",
    revision bigint NOT NULL,
    owner text COLLATE pg_catalog."C",
    base64 text NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.02');

CREATE TABLE public.quorate_store_head (
    id integer NOT NULL,
    revision bigint NOT NULL
);

CREATE TABLE public.quorate_store_sessions (
    id text NOT NULL COLLATE pg_catalog."C",
    ends_at bigint NOT NULL
);

CREATE TABLE public.quorate_stream_entries (
    path text NOT NULL COLLATE pg_catalog."C",
    revision bigint NOT NULL,
    owner text COLLATE pg_catalog."C",
    base64 text NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.02');

CREATE TABLE public.quorate_stream_head (
    id integer NOT NULL,
    revision bigint NOT NULL
);

CREATE TABLE public.quorate_stream_partitions (
    part text NOT NULL COLLATE pg_catalog."C",
    start_at bigint DEFAULT 0 NOT NULL,
    end_at bigint DEFAULT 0 NOT NULL,
    bytes bigint DEFAULT 0 NOT NULL,
    last_at bigint DEFAULT 0 NOT NULL
);

CREATE TABLE public.quorate_stream_pending (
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

ALTER TABLE public.quorate_stream_pending ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_stream_pending_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_stream_positions (
    name character varying(128) NOT NULL,
    owner character varying(128) NOT NULL,
    place bigint NOT NULL,
    seek character varying(128) NOT NULL,
    death text
);

CREATE TABLE public.quorate_stream_records (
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

CREATE TABLE public.quorate_stream_sessions (
    id text NOT NULL COLLATE pg_catalog."C",
    ends_at bigint NOT NULL
);

CREATE TABLE public.quorate_stream_streams (
    name text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    parts integer NOT NULL,
    hash text NOT NULL COLLATE pg_catalog."C",
    versioned smallint NOT NULL,
    max_bytes bigint,
    max_age_ms bigint
);

CREATE TABLE public.quorate_stream_versions (
    path text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);

INSERT INTO public.deposits VALUES (1, 11);
INSERT INTO public.deposits VALUES (1, 12);
INSERT INTO public.deposits VALUES (1, 13);
INSERT INTO public.deposits VALUES (1, 21);
INSERT INTO public.deposits VALUES (1, 22);
INSERT INTO public.deposits VALUES (1, 1);
INSERT INTO public.deposits VALUES (1, 23);
INSERT INTO public.deposits VALUES (1, 2);
INSERT INTO public.deposits VALUES (1, 3);
INSERT INTO public.deposits VALUES (2, 11);
INSERT INTO public.deposits VALUES (2, 12);
INSERT INTO public.deposits VALUES (2, 13);
INSERT INTO public.deposits VALUES (2, 1);
INSERT INTO public.deposits VALUES (2, 21);
INSERT INTO public.deposits VALUES (2, 2);
INSERT INTO public.deposits VALUES (2, 22);
INSERT INTO public.deposits VALUES (2, 3);
INSERT INTO public.deposits VALUES (2, 23);

INSERT INTO public.quorate_formats VALUES ('quorate_stream_head', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_sessions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_entries', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_positions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_streams', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_partitions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_versions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_pending', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_records', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_store_head', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_store_sessions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_store_entries', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_rate_limits', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_queues', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_schedules', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_rates', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_sizes', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_notes', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_children', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_jobs', 1);

INSERT INTO public.quorate_jobs_children VALUES ('58200e691960e4b98ad7-2', 0, NULL, NULL);
INSERT INTO public.quorate_jobs_children VALUES ('58200e691960e4b98ad7-2', 1, NULL, NULL);

INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (4, 1799056956592, 1799056956592, 1799056956592, NULL, 0, 0, 0, 0, 0, 0, 0, 'mails', 'mails/second', 'ann', 'mails/ann', NULL, NULL, NULL, '"second"', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (5, 1799056956598, 1799056956598, 1799056956598, NULL, 0, 0, 0, 0, 0, 0, 0, 'mails', 'mails/third', 'ann', 'mails/ann', NULL, NULL, NULL, '"third"', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (6, 1799056956606, 2799056956606, 2799056956606, NULL, 0, 0, 0, 0, 3, 0, 5, 'mails', 'mails/later', NULL, NULL, NULL, NULL, NULL, 'null', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (7, 1799056956620, 1799056956620, 1799056956620, NULL, 0, 0, 0, 0, 4, 0, 0, 'parts', 'parts/58200e691960e4b98ad7-3', NULL, NULL, NULL, NULL, '["mails","parent","58200e691960e4b98ad7-2",0]', '2', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (8, 1799056956620, 1799056956620, 1799056956620, NULL, 0, 0, 0, 0, 4, 0, 0, 'parts', 'parts/58200e691960e4b98ad7-4', NULL, NULL, NULL, NULL, '["mails","parent","58200e691960e4b98ad7-2",1]', '3', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (9, 1799056956620, 1799056956620, NULL, NULL, 0, 0, 2, 0, 2, 0, 0, 'mails', 'mails/parent', NULL, NULL, NULL, '58200e691960e4b98ad7-2', NULL, 'null', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (1, 1799056956572, 1799056956789530, 1799056956572, 1799056956789, 1, 31831356, 0, 0, 6, 2, 0, 'mails', 'mails/done', NULL, NULL, '58200e691960e4b98ad7-5', NULL, NULL, '{"to":"Kovač 😀"}', '{"hasOwnId":true}', NULL, NULL, '{"result":{"sent":true}}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (2, 1799056956587, 1799056956816199, 1799056956587, 1799056956816, 1, 31831356, 0, 0, 7, 2, 0, 'mails', 'mails/dead', NULL, NULL, '58200e691960e4b98ad7-6', NULL, NULL, '{"to":"Kovač 😀"}', '{"hasOwnId":true}', NULL, NULL, '{"error":{"name":"FinalError","message":"no such address","code":"final","stack":"at send (mails.js:1:1)"}}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (3, 1799056956589, 1799056966866, 1799056956589, NULL, 1, 2000000000, 0, 0, 5, 2, 0, 'mails', 'mails/running', 'ann', 'mails/ann', '58200e691960e4b98ad7-7', NULL, NULL, '"running"', '{"hasOwnId":true}', '0.5', '{"page":7}', NULL);

INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056956686001, 'mails', 'mails/ann', NULL, 1799056956826);

INSERT INTO public.quorate_jobs_queues VALUES ('parts', 1);
INSERT INTO public.quorate_jobs_queues VALUES ('mails', 0);
INSERT INTO public.quorate_jobs_queues VALUES ('reports', 0);

INSERT INTO public.quorate_jobs_rates VALUES ('claim:mails/58200e691960e4b98ad7-5', 'mails', 0);
INSERT INTO public.quorate_jobs_rates VALUES ('claim:mails/58200e691960e4b98ad7-6', 'mails', 0);
INSERT INTO public.quorate_jobs_rates VALUES ('claim:mails/58200e691960e4b98ad7-7', 'mails', 0);

INSERT INTO public.quorate_jobs_schedules VALUES ('reports', 'nightly', '{"format":1,"definition":{"cron":"0 3 * * *","zone":"Europe/Berlin","missed":"latest","overlap":"wait","maxBacklog":100,"version":0},"since":1799056956966,"next":1799114400000,"last":null,"missed":0,"skipped":0,"open":[],"replaced":[]}');

INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (1, 'mails', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (2, 'mails', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (3, 'mails', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (4, 'mails', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (5, 'mails', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (6, 'mails', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (7, 'mails', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (8, 'parts', 2);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (9, 'mails', -1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (10, 'mails', -1);

INSERT INTO public.quorate_rate_limits VALUES ('#cHPa0DpNiINr0os/8kqUN0qBHNzZJ6U8IKsQ1SZjw4s=', 4799056956463780, 0);
INSERT INTO public.quorate_rate_limits VALUES ('default:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 3799056956464003, 0);
INSERT INTO public.quorate_rate_limits VALUES ('default:3/3000000000000/3:ann', 2799056956464015, 0);
INSERT INTO public.quorate_rate_limits VALUES ('#i8Q1/03twxlieXJNR760O+r5IOcetBwTEgZYQRa/Nqc=', 2799056956476380, 0);
INSERT INTO public.quorate_rate_limits VALUES ('logins:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 4799056956476438, 0);
INSERT INTO public.quorate_rate_limits VALUES ('logins:3/3000000000000/3:ann', 3799056956476445, 0);
INSERT INTO public.quorate_rate_limits VALUES ('#MPf928usCteayV4Q5uLwhIzDSusSnEmILRhzT72MumU=', 3799056956491010, 0);
INSERT INTO public.quorate_rate_limits VALUES ('mails:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 2799056956491225, 0);
INSERT INTO public.quorate_rate_limits VALUES ('mails:3/3000000000000/3:ann', 4799056956491234, 0);

INSERT INTO public.quorate_store_entries VALUES ('snapshots/accounts/ann', 1799056955045803, NULL, 'MTQ0MjcwNTcwMCB7ImZvcm1hdCI6MSwic2NoZW1hVmVyc2lvbiI6MiwiZmllbGRzIjozNjc1ODQyMjQwLCJzbmFwc2hvdCI6eyJ2ZXJzaW9uIjozLCJsYXN0IjoiODgxNjdjODI3Nzg2MDM5ZDI2ZjktMDo4ODE2N2M4Mjc3ODYwMzlkMjZmOS0zIiwiY29tbWFuZHMiOltbInJlcXVlc3QtMSIsMF0sWyJyZXF1ZXN0LTIiLDFdLFsicmVxdWVzdC0zIiwyXV0sInN0b3JlZCI6Mywic3RhdGUiOiJbXCJPYmplY3RcIixcImFtb3VudHNcIixbXCJTZXRcIiwxLDIsM10sXCJ0aW1lc1wiLFtcIk1hcFwiLDEsW1wiRGF0ZVwiLDFdLDIsW1wiRGF0ZVwiLDJdLDMsW1wiRGF0ZVwiLDNdXSxcInRvdGFsXCIsW1wiYmlnaW50XCIsXCI2XCJdXSJ9fQ==');
INSERT INTO public.quorate_store_entries VALUES ('snapshots/accounts/bob', 1799056955089608, NULL, 'OTEzNDI0NjMxIHsiZm9ybWF0IjoxLCJzY2hlbWFWZXJzaW9uIjoyLCJmaWVsZHMiOjM2NzU4NDIyNDAsInNuYXBzaG90Ijp7InZlcnNpb24iOjMsImxhc3QiOiI4ODE2N2M4Mjc3ODYwMzlkMjZmOS0wOjg4MTY3YzgyNzc4NjAzOWQyNmY5LTYiLCJjb21tYW5kcyI6W1sicmVxdWVzdC0xMSIsMF0sWyJyZXF1ZXN0LTEyIiwxXSxbInJlcXVlc3QtMTMiLDJdXSwic3RvcmVkIjozLCJzdGF0ZSI6IltcIk9iamVjdFwiLFwiYW1vdW50c1wiLFtcIlNldFwiLDExLDEyLDEzXSxcInRpbWVzXCIsW1wiTWFwXCIsMTEsW1wiRGF0ZVwiLDExXSwxMixbXCJEYXRlXCIsMTJdLDEzLFtcIkRhdGVcIiwxM11dLFwidG90YWxcIixbXCJiaWdpbnRcIixcIjM2XCJdXSJ9fQ==');
INSERT INTO public.quorate_store_entries VALUES ('snapshots/accounts/Kovač 😀', 1799056955171320, NULL, 'NTc4MDE0NzE4IHsiZm9ybWF0IjoxLCJzY2hlbWFWZXJzaW9uIjoyLCJmaWVsZHMiOjM2NzU4NDIyNDAsInNuYXBzaG90Ijp7InZlcnNpb24iOjMsImxhc3QiOiI4ODE2N2M4Mjc3ODYwMzlkMjZmOS0wOjg4MTY3YzgyNzc4NjAzOWQyNmY5LTkiLCJjb21tYW5kcyI6W1sicmVxdWVzdC0yMSIsMF0sWyJyZXF1ZXN0LTIyIiwxXSxbInJlcXVlc3QtMjMiLDJdXSwic3RvcmVkIjozLCJzdGF0ZSI6IltcIk9iamVjdFwiLFwiYW1vdW50c1wiLFtcIlNldFwiLDIxLDIyLDIzXSxcInRpbWVzXCIsW1wiTWFwXCIsMjEsW1wiRGF0ZVwiLDIxXSwyMixbXCJEYXRlXCIsMjJdLDIzLFtcIkRhdGVcIiwyM11dLFwidG90YWxcIixbXCJiaWdpbnRcIixcIjY2XCJdXSJ9fQ==');

INSERT INTO public.quorate_store_head VALUES (1, 1799056955171320);

INSERT INTO public.quorate_stream_entries VALUES ('stream/cbfae29696de75fca908-0/groups/mail', 1799056954397067, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.cbfae29696de75fca908-0.mail/layout', 1799056954409127, NULL, 'eyJjb3VudCI6MywiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/88167c827786039d26f9-0/groups/deposits-v2', 1799056955798570, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/cbfae29696de75fca908-0/positions/mail/0', 1799056954590651, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NTQ0NTU5MzYiLCJvZmZzZXQiOjYsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6NSxcInByaW50XCI6MjkwNjc3ODY0OH19Iiwic2VlayI6bnVsbH0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/cbfae29696de75fca908-0/positions/mail/1', 1799056954590652, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NTQ0NTU5MzciLCJvZmZzZXQiOjYsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6NSxcInByaW50XCI6NzE5NzkxOTYzfX0iLCJzZWVrIjpudWxsfQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/cbfae29696de75fca908-0/positions/mail/2', 1799056954590653, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NTQ0NTU5MzgiLCJvZmZzZXQiOjEsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6MCxcInByaW50XCI6NDAwOTM4NTYxMX19Iiwic2VlayI6bnVsbH0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/cbfae29696de75fca908-0/groups/audit', 1799056954780253, NULL, 'eyJpc1BhdXNlZCI6dHJ1ZSwic2Vla3MiOnsiMCI6eyJpZCI6ImNiZmFlMjk2OTZkZTc1ZmNhOTA4LTMiLCJvZmZzZXQiOjZ9LCIxIjp7ImlkIjoiY2JmYWUyOTY5NmRlNzVmY2E5MDgtMyIsIm9mZnNldCI6Nn0sIjIiOnsiaWQiOiJjYmZhZTI5Njk2ZGU3NWZjYTkwOC0zIiwib2Zmc2V0IjowfX19');
INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.88167c827786039d26f9-0.deposits-v2/layout', 1799056955817812, NULL, 'eyJjb3VudCI6MywiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/88167c827786039d26f9-0/positions/deposits-v2/0', 1799056956198578, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NTU5MDU0NDgiLCJvZmZzZXQiOjMsImlzQ29weSI6dHJ1ZSwibm90ZSI6IntcImF0XCI6M30iLCJzZWVrIjpudWxsfQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/88167c827786039d26f9-0/positions/deposits-v2/1', 1799056956205904, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NTU5MDU0NDkiLCJvZmZzZXQiOjMsImlzQ29weSI6dHJ1ZSwibm90ZSI6IntcImF0XCI6M30iLCJzZWVrIjpudWxsfQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/88167c827786039d26f9-0/positions/deposits-v2/2', 1799056956205905, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTY5NTU5MDU0NTAiLCJvZmZzZXQiOjMsImlzQ29weSI6dHJ1ZSwibm90ZSI6IntcImF0XCI6M30iLCJzZWVrIjpudWxsfQ==');

INSERT INTO public.quorate_stream_head VALUES (1, 1799056956350578);

INSERT INTO public.quorate_stream_partitions VALUES ('cbfae29696de75fca908-0/2', 0, 1, 72, 1799056954358);
INSERT INTO public.quorate_stream_partitions VALUES ('cbfae29696de75fca908-2/0', 0, 1, 223, 1799056954513);
INSERT INTO public.quorate_stream_partitions VALUES ('cbfae29696de75fca908-0/0', 3, 9, 230, 1799056954797);
INSERT INTO public.quorate_stream_partitions VALUES ('cbfae29696de75fca908-0/1', 3, 9, 230, 1799056954797);
INSERT INTO public.quorate_stream_partitions VALUES ('cbfae29696de75fca908-6/0', 0, 6, 232, 1799056954918);
INSERT INTO public.quorate_stream_partitions VALUES ('88167c827786039d26f9-a/0', 0, 3, 341, 1799056956306);
INSERT INTO public.quorate_stream_partitions VALUES ('88167c827786039d26f9-0/1', 0, 4, 384, 1799056956370);
INSERT INTO public.quorate_stream_partitions VALUES ('88167c827786039d26f9-0/0', 0, 4, 392, 1799056956390);
INSERT INTO public.quorate_stream_partitions VALUES ('88167c827786039d26f9-0/2', 0, 4, 424, 1799056956401);

INSERT INTO public.quorate_stream_positions VALUES ('88167c827786039d26f9-0/deposits-v1/0', '88167c827786039d26f9-c..........................................2:2904683735', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('88167c827786039d26f9-0/deposits-v1/2', '88167c827786039d26f9-e..........................................2:3649146221', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('88167c827786039d26f9-0/deposits-v1/1', '88167c827786039d26f9-d..........................................2:769791354', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('88167c827786039d26f9-0/deposits-v2/0', '88167c827786039d26f9-h..........................................2:2904683735', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('88167c827786039d26f9-0/deposits-v2/1', '88167c827786039d26f9-i..........................................2:769791354', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('88167c827786039d26f9-0/deposits-v2/2', '88167c827786039d26f9-j..........................................2:3649146221', 3, '', NULL);

INSERT INTO public.quorate_stream_records VALUES (0, 1799056954227, NULL, 37, 'cbfae29696de75fca908-0/0', 'r2', 'k2', 'cbfae29696de75fca908-0/0/gi5u291.q1ve6k.o253ll', '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056954227, NULL, 37, 'cbfae29696de75fca908-0/0', 'r3', 'k3', 'cbfae29696de75fca908-0/0/g8k6wf6.wngou0.11jci7g', '{}', '3');
INSERT INTO public.quorate_stream_records VALUES (2, 1799056954227, NULL, 37, 'cbfae29696de75fca908-0/0', 'r5', 'k5', 'cbfae29696de75fca908-0/0/gkckkpt.wekcbf.1n2eat8', '{}', '5');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056954227, NULL, 37, 'cbfae29696de75fca908-0/1', 'r0', 'k0', 'cbfae29696de75fca908-0/1/giu4yf7.ompyen.1y41z6e', '{}', '0');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056954227, NULL, 37, 'cbfae29696de75fca908-0/1', 'r1', 'k1', 'cbfae29696de75fca908-0/1/g11ictch.1i9fkde.hpmxrb', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (2, 1799056954227, NULL, 37, 'cbfae29696de75fca908-0/1', 'r4', 'k4', 'cbfae29696de75fca908-0/1/g14pszvw.13n4rek.1q2epia', '{}', '4');
INSERT INTO public.quorate_stream_records VALUES (3, 1799056954343, NULL, 37, 'cbfae29696de75fca908-0/0', 'r8', 'k2', 'cbfae29696de75fca908-0/0/g1ou9r0w.1hhzulh.7os3o2', '{}', '8');
INSERT INTO public.quorate_stream_records VALUES (4, 1799056954343, NULL, 37, 'cbfae29696de75fca908-0/0', 'r9', 'k3', 'cbfae29696de75fca908-0/0/g1uxav5f.bslj84.106cz4q', '{}', '9');
INSERT INTO public.quorate_stream_records VALUES (5, 1799056954343, NULL, 39, 'cbfae29696de75fca908-0/0', 'r11', 'k5', 'cbfae29696de75fca908-0/0/g1a7y7he.42i46z.1gkn245', '{}', '11');
INSERT INTO public.quorate_stream_records VALUES (3, 1799056954343, NULL, 37, 'cbfae29696de75fca908-0/1', 'r6', 'k0', 'cbfae29696de75fca908-0/1/g12t3tll.vjsvam.12zvjxo', '{}', '6');
INSERT INTO public.quorate_stream_records VALUES (4, 1799056954343, NULL, 37, 'cbfae29696de75fca908-0/1', 'r7', 'k1', 'cbfae29696de75fca908-0/1/g1f2yyat.176vhwb.5fh97v', '{}', '7');
INSERT INTO public.quorate_stream_records VALUES (5, 1799056954343, NULL, 39, 'cbfae29696de75fca908-0/1', 'r10', 'k4', 'cbfae29696de75fca908-0/1/gjz86ck.1xc73fd.1lwezaf', '{}', '10');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056954358, NULL, 72, 'cbfae29696de75fca908-0/2', 'odd', 'Kovač 😀', 'cbfae29696de75fca908-0/2/g7coxq8.1k4lg60.eo8hkd', '{"a.b":"x\ny"}', '{"to":"ann"}');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056954513, NULL, 223, 'cbfae29696de75fca908-2/0', 'cbfae29696de75fca908-0:2.0:', 'Kovač 😀', NULL, '{"a.b":"x\ny","quorate-dead":"{\"attempts\":1,\"error\":\"no address\",\"id\":\"odd\",\"partition\":2,\"offset\":0,\"time\":1799056954358,\"version\":null}"}', '{"to":"ann"}');
INSERT INTO public.quorate_stream_records VALUES (6, 1799056954797, NULL, 39, 'cbfae29696de75fca908-0/0', 'r14', 'k2', 'cbfae29696de75fca908-0/0/gllx36r.1tvdf24.11aecd3', '{}', '14');
INSERT INTO public.quorate_stream_records VALUES (7, 1799056954797, NULL, 39, 'cbfae29696de75fca908-0/0', 'r15', 'k3', 'cbfae29696de75fca908-0/0/g1quh3l7.179nkpg.lsqrvz', '{}', '15');
INSERT INTO public.quorate_stream_records VALUES (8, 1799056954797, NULL, 39, 'cbfae29696de75fca908-0/0', 'r17', 'k5', 'cbfae29696de75fca908-0/0/g1io80xb.192y1pm.gpn7jn', '{}', '17');
INSERT INTO public.quorate_stream_records VALUES (6, 1799056954797, NULL, 39, 'cbfae29696de75fca908-0/1', 'r12', 'k0', 'cbfae29696de75fca908-0/1/gr34pqt.1y2rncs.1uh2gsa', '{}', '12');
INSERT INTO public.quorate_stream_records VALUES (7, 1799056954797, NULL, 39, 'cbfae29696de75fca908-0/1', 'r13', 'k1', 'cbfae29696de75fca908-0/1/gqi9xxa.4scax6.1v3x5ql', '{}', '13');
INSERT INTO public.quorate_stream_records VALUES (8, 1799056954797, NULL, 39, 'cbfae29696de75fca908-0/1', 'r16', 'k4', 'cbfae29696de75fca908-0/1/g1a8qjh2.19jjfk2.1u0sqxc', '{}', '16');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056954894, 1, 58, 'cbfae29696de75fca908-6/0', 'cbfae29696de75fca908-4', 'ann', 'cbfae29696de75fca908-6/0/kann', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056954894, 2, 58, 'cbfae29696de75fca908-6/0', 'cbfae29696de75fca908-5', 'ann', 'cbfae29696de75fca908-6/0/kann', '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (4, 1799056954918, 3, 58, 'cbfae29696de75fca908-6/0', 'cbfae29696de75fca908-9', 'ann', 'cbfae29696de75fca908-6/0/kann', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (5, 1799056954918, 4, 58, 'cbfae29696de75fca908-6/0', 'cbfae29696de75fca908-a', 'ann', 'cbfae29696de75fca908-6/0/kann', '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056955026, 1, 96, '88167c827786039d26f9-0/1', '88167c827786039d26f9-1', 'ann', '88167c827786039d26f9-0/1/kann', '{"command-id":"request-1"}', '{"amount":1}');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056955037, 2, 96, '88167c827786039d26f9-0/1', '88167c827786039d26f9-2', 'ann', '88167c827786039d26f9-0/1/kann', '{"command-id":"request-2"}', '{"amount":2}');
INSERT INTO public.quorate_stream_records VALUES (2, 1799056955042, 3, 96, '88167c827786039d26f9-0/1', '88167c827786039d26f9-3', 'ann', '88167c827786039d26f9-0/1/kann', '{"command-id":"request-3"}', '{"amount":3}');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056955074, 1, 98, '88167c827786039d26f9-0/0', '88167c827786039d26f9-4', 'bob', '88167c827786039d26f9-0/0/kbob', '{"command-id":"request-11"}', '{"amount":11}');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056955083, 2, 98, '88167c827786039d26f9-0/0', '88167c827786039d26f9-5', 'bob', '88167c827786039d26f9-0/0/kbob', '{"command-id":"request-12"}', '{"amount":12}');
INSERT INTO public.quorate_stream_records VALUES (2, 1799056955087, 3, 98, '88167c827786039d26f9-0/0', '88167c827786039d26f9-6', 'bob', '88167c827786039d26f9-0/0/kbob', '{"command-id":"request-13"}', '{"amount":13}');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056955133, 1, 106, '88167c827786039d26f9-0/2', '88167c827786039d26f9-7', 'Kovač 😀', '88167c827786039d26f9-0/2/kKovač 😀', '{"command-id":"request-21"}', '{"amount":21}');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056955160, 2, 106, '88167c827786039d26f9-0/2', '88167c827786039d26f9-8', 'Kovač 😀', '88167c827786039d26f9-0/2/kKovač 😀', '{"command-id":"request-22"}', '{"amount":22}');
INSERT INTO public.quorate_stream_records VALUES (2, 1799056955167, 3, 106, '88167c827786039d26f9-0/2', '88167c827786039d26f9-9', 'Kovač 😀', '88167c827786039d26f9-0/2/kKovač 😀', '{"command-id":"request-23"}', '{"amount":23}');
INSERT INTO public.quorate_stream_records VALUES (0, 1799056955732, NULL, 113, '88167c827786039d26f9-a/0', '88167c827786039d26f9-f', '88167c827786039d26f9-0/deposits', NULL, '{}', '{"mark":"ready","version":1}');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056956262, NULL, 113, '88167c827786039d26f9-a/0', '88167c827786039d26f9-k', '88167c827786039d26f9-0/deposits', NULL, '{}', '{"mark":"ready","version":2}');
INSERT INTO public.quorate_stream_records VALUES (2, 1799056956306, NULL, 115, '88167c827786039d26f9-a/0', '88167c827786039d26f9-l', '88167c827786039d26f9-0/deposits', NULL, '{}', '{"mark":"dropped","version":1}');
INSERT INTO public.quorate_stream_records VALUES (3, 1799056956370, 4, 96, '88167c827786039d26f9-0/1', '88167c827786039d26f9-m', 'ann', '88167c827786039d26f9-0/1/kann', '{"command-id":"request-4"}', '{"amount":4}');
INSERT INTO public.quorate_stream_records VALUES (3, 1799056956390, 4, 98, '88167c827786039d26f9-0/0', '88167c827786039d26f9-n', 'bob', '88167c827786039d26f9-0/0/kbob', '{"command-id":"request-14"}', '{"amount":14}');
INSERT INTO public.quorate_stream_records VALUES (3, 1799056956401, 4, 106, '88167c827786039d26f9-0/2', '88167c827786039d26f9-o', 'Kovač 😀', '88167c827786039d26f9-0/2/kKovač 😀', '{"command-id":"request-24"}', '{"amount":24}');

INSERT INTO public.quorate_stream_streams VALUES ('feed', 'cbfae29696de75fca908-0', 3, 'murmur3', 0, 1000000000, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('feed.mail.dead', 'cbfae29696de75fca908-2', 1, 'murmur3', 0, NULL, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('events', 'cbfae29696de75fca908-6', 1, 'murmur3', 1, NULL, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('accounts', '88167c827786039d26f9-0', 3, 'murmur3', 1, NULL, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('quorate.projections', '88167c827786039d26f9-a', 1, 'murmur3', 0, NULL, NULL);

INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/tstart', 3);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/tremembered', 3);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/ttime', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/tcount', 3);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/tevicted', -1);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/gi5u291.q1ve6k.o253ll', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/q0000000000000000/gi5u291.q1ve6k.o253ll', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/g8k6wf6.wngou0.11jci7g', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/q0000000000000001/g8k6wf6.wngou0.11jci7g', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/gkckkpt.wekcbf.1n2eat8', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/0/q0000000000000002/gkckkpt.wekcbf.1n2eat8', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/tstart', 3);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/tremembered', 3);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/ttime', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/tcount', 3);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/tevicted', -1);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/giu4yf7.ompyen.1y41z6e', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/q0000000000000000/giu4yf7.ompyen.1y41z6e', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/g11ictch.1i9fkde.hpmxrb', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/q0000000000000001/g11ictch.1i9fkde.hpmxrb', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/g14pszvw.13n4rek.1q2epia', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-0/1/q0000000000000002/g14pszvw.13n4rek.1q2epia', 1799056954227);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/rcbfae29696de75fca908-4', 1);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/rcbfae29696de75fca908-5', 2);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/rcbfae29696de75fca908-7', 1);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/rcbfae29696de75fca908-8', 2);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/kann', 4);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/rcbfae29696de75fca908-9', 3);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/rcbfae29696de75fca908-a', 4);
INSERT INTO public.quorate_stream_versions VALUES ('cbfae29696de75fca908-6/0/kbob', -1);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/1/r88167c827786039d26f9-1', 1);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/1/r88167c827786039d26f9-2', 2);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/1/r88167c827786039d26f9-3', 3);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/0/r88167c827786039d26f9-4', 1);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/0/r88167c827786039d26f9-5', 2);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/0/r88167c827786039d26f9-6', 3);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/2/r88167c827786039d26f9-7', 1);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/2/r88167c827786039d26f9-8', 2);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/2/r88167c827786039d26f9-9', 3);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/1/kann', 4);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/1/r88167c827786039d26f9-m', 4);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/0/kbob', 4);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/0/r88167c827786039d26f9-n', 4);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/2/kKovač 😀', 4);
INSERT INTO public.quorate_stream_versions VALUES ('88167c827786039d26f9-0/2/r88167c827786039d26f9-o', 4);

SELECT pg_catalog.setval('public.quorate_jobs_jobs_seq_seq', 9, true);

SELECT pg_catalog.setval('public.quorate_jobs_notes_seq_seq', 1799056956686001, true);

SELECT pg_catalog.setval('public.quorate_jobs_sizes_seq_seq', 10, true);

SELECT pg_catalog.setval('public.quorate_stream_pending_seq_seq', 1, false);

ALTER TABLE ONLY public.quorate_formats
    ADD CONSTRAINT quorate_formats_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_jobs_children
    ADD CONSTRAINT quorate_jobs_children_pkey PRIMARY KEY (family, place);

ALTER TABLE ONLY public.quorate_jobs_jobs
    ADD CONSTRAINT quorate_jobs_jobs_path_key UNIQUE (path);

ALTER TABLE ONLY public.quorate_jobs_jobs
    ADD CONSTRAINT quorate_jobs_jobs_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_jobs_notes
    ADD CONSTRAINT quorate_jobs_notes_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_jobs_queues
    ADD CONSTRAINT quorate_jobs_queues_pkey PRIMARY KEY (queue);

ALTER TABLE ONLY public.quorate_jobs_rates
    ADD CONSTRAINT quorate_jobs_rates_pkey PRIMARY KEY (line);

ALTER TABLE ONLY public.quorate_jobs_schedules
    ADD CONSTRAINT quorate_jobs_schedules_pkey PRIMARY KEY (queue, name);

ALTER TABLE ONLY public.quorate_jobs_sizes
    ADD CONSTRAINT quorate_jobs_sizes_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_rate_limits
    ADD CONSTRAINT quorate_rate_limits_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_store_entries
    ADD CONSTRAINT quorate_store_entries_pkey PRIMARY KEY (path);

ALTER TABLE ONLY public.quorate_store_head
    ADD CONSTRAINT quorate_store_head_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_store_sessions
    ADD CONSTRAINT quorate_store_sessions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_stream_entries
    ADD CONSTRAINT quorate_stream_entries_pkey PRIMARY KEY (path);

ALTER TABLE ONLY public.quorate_stream_head
    ADD CONSTRAINT quorate_stream_head_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_stream_partitions
    ADD CONSTRAINT quorate_stream_partitions_pkey PRIMARY KEY (part);

ALTER TABLE ONLY public.quorate_stream_pending
    ADD CONSTRAINT quorate_stream_pending_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_stream_positions
    ADD CONSTRAINT quorate_stream_positions_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_stream_records
    ADD CONSTRAINT quorate_stream_records_id_part_key UNIQUE (id, part);

ALTER TABLE ONLY public.quorate_stream_records
    ADD CONSTRAINT quorate_stream_records_pkey PRIMARY KEY (part, place);

ALTER TABLE ONLY public.quorate_stream_sessions
    ADD CONSTRAINT quorate_stream_sessions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_stream_streams
    ADD CONSTRAINT quorate_stream_streams_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_stream_versions
    ADD CONSTRAINT quorate_stream_versions_pkey PRIMARY KEY (path);

CREATE INDEX quorate_jobs_jobs_line ON public.quorate_jobs_jobs USING btree (line, standing, seq) WHERE (line IS NOT NULL);

CREATE INDEX quorate_jobs_jobs_order ON public.quorate_jobs_jobs USING btree (queue, stage, tier, moment, seq);

CREATE INDEX quorate_jobs_notes_order ON public.quorate_jobs_notes USING btree (queue, moment, seq);

CREATE INDEX quorate_jobs_rates_order ON public.quorate_jobs_rates USING btree (queue, full_at);

CREATE INDEX quorate_jobs_sizes_order ON public.quorate_jobs_sizes USING btree (queue);

CREATE INDEX quorate_store_entries_owner ON public.quorate_store_entries USING btree (owner) WHERE (owner IS NOT NULL);

CREATE INDEX quorate_stream_entries_owner ON public.quorate_stream_entries USING btree (owner) WHERE (owner IS NOT NULL);

CREATE INDEX quorate_stream_pending_id ON public.quorate_stream_pending USING btree (id);

CREATE INDEX quorate_stream_pending_line ON public.quorate_stream_pending USING btree (line, version) WHERE (line IS NOT NULL);

CREATE INDEX quorate_stream_pending_order ON public.quorate_stream_pending USING btree (part, seq);

CREATE INDEX quorate_stream_records_line ON public.quorate_stream_records USING btree (line, version) WHERE (line IS NOT NULL);

