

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
INSERT INTO public.deposits VALUES (1, 1);
INSERT INTO public.deposits VALUES (1, 2);
INSERT INTO public.deposits VALUES (1, 21);
INSERT INTO public.deposits VALUES (1, 3);
INSERT INTO public.deposits VALUES (1, 22);
INSERT INTO public.deposits VALUES (1, 23);
INSERT INTO public.deposits VALUES (2, 11);
INSERT INTO public.deposits VALUES (2, 12);
INSERT INTO public.deposits VALUES (2, 13);
INSERT INTO public.deposits VALUES (2, 1);
INSERT INTO public.deposits VALUES (2, 2);
INSERT INTO public.deposits VALUES (2, 21);
INSERT INTO public.deposits VALUES (2, 3);
INSERT INTO public.deposits VALUES (2, 22);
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

INSERT INTO public.quorate_jobs_children VALUES ('53e1e53ff3615129975e-2', 0, NULL, NULL);
INSERT INTO public.quorate_jobs_children VALUES ('53e1e53ff3615129975e-2', 1, NULL, NULL);

INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (4, 1798830522054, 1798830522054, 1798830522054, NULL, 0, 0, 0, 0, 0, 0, 0, 'mails', 'mails/second', 'ann', 'mails/ann', NULL, NULL, NULL, '"second"', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (5, 1798830522056, 1798830522056, 1798830522056, NULL, 0, 0, 0, 0, 0, 0, 0, 'mails', 'mails/third', 'ann', 'mails/ann', NULL, NULL, NULL, '"third"', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (6, 1798830522063, 2798830522063, 2798830522063, NULL, 0, 0, 0, 0, 3, 0, 5, 'mails', 'mails/later', NULL, NULL, NULL, NULL, NULL, 'null', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (7, 1798830522068, 1798830522068, 1798830522068, NULL, 0, 0, 0, 0, 4, 0, 0, 'parts', 'parts/53e1e53ff3615129975e-3', NULL, NULL, NULL, NULL, '["mails","parent","53e1e53ff3615129975e-2",0]', '2', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (8, 1798830522068, 1798830522068, 1798830522068, NULL, 0, 0, 0, 0, 4, 0, 0, 'parts', 'parts/53e1e53ff3615129975e-4', NULL, NULL, NULL, NULL, '["mails","parent","53e1e53ff3615129975e-2",1]', '3', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (9, 1798830522068, 1798830522068, NULL, NULL, 0, 0, 2, 0, 2, 0, 0, 'mails', 'mails/parent', NULL, NULL, NULL, '53e1e53ff3615129975e-2', NULL, 'null', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (1, 1798830522040, 1798830522157201, 1798830522040, 1798830522157, 1, 31604922, 0, 0, 6, 2, 0, 'mails', 'mails/done', NULL, NULL, '53e1e53ff3615129975e-5', NULL, NULL, '{"to":"Kovač 😀"}', '{"hasOwnId":true}', NULL, NULL, '{"result":{"sent":true}}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (2, 1798830522046, 1798830522176591, 1798830522046, 1798830522176, 1, 31604922, 0, 0, 7, 2, 0, 'mails', 'mails/dead', NULL, NULL, '53e1e53ff3615129975e-6', NULL, NULL, '{"to":"Kovač 😀"}', '{"hasOwnId":true}', NULL, NULL, '{"error":{"name":"FinalError","message":"no such address","code":"final","stack":"at send (mails.js:1:1)"}}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (3, 1798830522049, 1798830532200, 1798830522049, NULL, 1, 2000000000, 0, 0, 5, 2, 0, 'mails', 'mails/running', 'ann', 'mails/ann', '53e1e53ff3615129975e-7', NULL, NULL, '"running"', '{"hasOwnId":true}', '0.5', '{"page":7}', NULL);

INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1798830522109001, 'mails', 'mails/ann', NULL, 1798830522181);

INSERT INTO public.quorate_jobs_queues VALUES ('parts', 1);
INSERT INTO public.quorate_jobs_queues VALUES ('mails', 0);
INSERT INTO public.quorate_jobs_queues VALUES ('reports', 0);

INSERT INTO public.quorate_jobs_rates VALUES ('claim:mails/53e1e53ff3615129975e-5', 'mails', 0);
INSERT INTO public.quorate_jobs_rates VALUES ('claim:mails/53e1e53ff3615129975e-6', 'mails', 0);
INSERT INTO public.quorate_jobs_rates VALUES ('claim:mails/53e1e53ff3615129975e-7', 'mails', 0);

INSERT INTO public.quorate_jobs_schedules VALUES ('reports', 'nightly', '{"format":1,"definition":{"cron":"0 3 * * *","zone":"Europe/Berlin","missed":"latest","overlap":"wait","maxBacklog":100,"version":0},"since":1798830522264,"next":1798855200000,"last":null,"missed":0,"skipped":0,"open":[],"replaced":[]}');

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

INSERT INTO public.quorate_rate_limits VALUES ('#cHPa0DpNiINr0os/8kqUN0qBHNzZJ6U8IKsQ1SZjw4s=', 4798830521817217, 0);
INSERT INTO public.quorate_rate_limits VALUES ('default:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 3798830521817405, 0);
INSERT INTO public.quorate_rate_limits VALUES ('default:3/3000000000000/3:ann', 2798830521817420, 0);
INSERT INTO public.quorate_rate_limits VALUES ('#i8Q1/03twxlieXJNR760O+r5IOcetBwTEgZYQRa/Nqc=', 2798830521840509, 0);
INSERT INTO public.quorate_rate_limits VALUES ('logins:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 4798830521840555, 0);
INSERT INTO public.quorate_rate_limits VALUES ('logins:3/3000000000000/3:ann', 3798830521840565, 0);
INSERT INTO public.quorate_rate_limits VALUES ('#MPf928usCteayV4Q5uLwhIzDSusSnEmILRhzT72MumU=', 3798830521867960, 0);
INSERT INTO public.quorate_rate_limits VALUES ('mails:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 2798830521868025, 0);
INSERT INTO public.quorate_rate_limits VALUES ('mails:3/3000000000000/3:ann', 4798830521868049, 0);

INSERT INTO public.quorate_store_entries VALUES ('snapshots/accounts/ann', 1798830518946711, NULL, 'MzU4OTY0NjA4OCB7ImZvcm1hdCI6MSwic2NoZW1hVmVyc2lvbiI6MiwiZmllbGRzIjozNjc1ODQyMjQwLCJzbmFwc2hvdCI6eyJ2ZXJzaW9uIjozLCJsYXN0IjoiYzExMDZjYmM1NDdhMzQwMmZiZjEtMDpjMTEwNmNiYzU0N2EzNDAyZmJmMS0zIiwiY29tbWFuZHMiOltbInJlcXVlc3QtMSIsMF0sWyJyZXF1ZXN0LTIiLDFdLFsicmVxdWVzdC0zIiwyXV0sInN0b3JlZCI6Mywic3RhdGUiOiJbXCJPYmplY3RcIixcImFtb3VudHNcIixbXCJTZXRcIiwxLDIsM10sXCJ0aW1lc1wiLFtcIk1hcFwiLDEsW1wiRGF0ZVwiLDFdLDIsW1wiRGF0ZVwiLDJdLDMsW1wiRGF0ZVwiLDNdXSxcInRvdGFsXCIsW1wiYmlnaW50XCIsXCI2XCJdXSJ9fQ==');
INSERT INTO public.quorate_store_entries VALUES ('snapshots/accounts/bob', 1798830519087250, NULL, 'MjQxOTQwMjA2NSB7ImZvcm1hdCI6MSwic2NoZW1hVmVyc2lvbiI6MiwiZmllbGRzIjozNjc1ODQyMjQwLCJzbmFwc2hvdCI6eyJ2ZXJzaW9uIjozLCJsYXN0IjoiYzExMDZjYmM1NDdhMzQwMmZiZjEtMDpjMTEwNmNiYzU0N2EzNDAyZmJmMS02IiwiY29tbWFuZHMiOltbInJlcXVlc3QtMTEiLDBdLFsicmVxdWVzdC0xMiIsMV0sWyJyZXF1ZXN0LTEzIiwyXV0sInN0b3JlZCI6Mywic3RhdGUiOiJbXCJPYmplY3RcIixcImFtb3VudHNcIixbXCJTZXRcIiwxMSwxMiwxM10sXCJ0aW1lc1wiLFtcIk1hcFwiLDExLFtcIkRhdGVcIiwxMV0sMTIsW1wiRGF0ZVwiLDEyXSwxMyxbXCJEYXRlXCIsMTNdXSxcInRvdGFsXCIsW1wiYmlnaW50XCIsXCIzNlwiXV0ifX0=');
INSERT INTO public.quorate_store_entries VALUES ('snapshots/accounts/Kovač 😀', 1798830519223267, NULL, 'MjIxODIwNzMyMCB7ImZvcm1hdCI6MSwic2NoZW1hVmVyc2lvbiI6MiwiZmllbGRzIjozNjc1ODQyMjQwLCJzbmFwc2hvdCI6eyJ2ZXJzaW9uIjozLCJsYXN0IjoiYzExMDZjYmM1NDdhMzQwMmZiZjEtMDpjMTEwNmNiYzU0N2EzNDAyZmJmMS05IiwiY29tbWFuZHMiOltbInJlcXVlc3QtMjEiLDBdLFsicmVxdWVzdC0yMiIsMV0sWyJyZXF1ZXN0LTIzIiwyXV0sInN0b3JlZCI6Mywic3RhdGUiOiJbXCJPYmplY3RcIixcImFtb3VudHNcIixbXCJTZXRcIiwyMSwyMiwyM10sXCJ0aW1lc1wiLFtcIk1hcFwiLDIxLFtcIkRhdGVcIiwyMV0sMjIsW1wiRGF0ZVwiLDIyXSwyMyxbXCJEYXRlXCIsMjNdXSxcInRvdGFsXCIsW1wiYmlnaW50XCIsXCI2NlwiXV0ifX0=');

INSERT INTO public.quorate_store_head VALUES (1, 1798830519223267);

INSERT INTO public.quorate_stream_entries VALUES ('stream/afb4c3df84b6c27d0424-0/groups/mail', 1798830517723206, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.afb4c3df84b6c27d0424-0.mail/layout', 1798830517738538, NULL, 'eyJjb3VudCI6MywiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/c1106cbc547a3402fbf1-0/groups/deposits-v2', 1798830521020519, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.c1106cbc547a3402fbf1-0.deposits-v2/layout', 1798830521050686, NULL, 'eyJjb3VudCI6MywiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/afb4c3df84b6c27d0424-0/positions/mail/0', 1798830518056849, NULL, 'eyJ0b2tlbiI6IjE3OTg4MzA1MTc4MDU0OTIiLCJvZmZzZXQiOjYsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6NSxcInByaW50XCI6NDIzMzA3NTk5Nn19Iiwic2VlayI6bnVsbH0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/afb4c3df84b6c27d0424-0/positions/mail/1', 1798830518056850, NULL, 'eyJ0b2tlbiI6IjE3OTg4MzA1MTc4MDU0OTMiLCJvZmZzZXQiOjYsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6NSxcInByaW50XCI6MjA3ODg4OTU2N319Iiwic2VlayI6bnVsbH0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/afb4c3df84b6c27d0424-0/positions/mail/2', 1798830518088746, NULL, 'eyJ0b2tlbiI6IjE3OTg4MzA1MTc4MDU0OTQiLCJvZmZzZXQiOjEsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6MCxcInByaW50XCI6MTA0NTc2ODI0OX19Iiwic2VlayI6bnVsbH0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/afb4c3df84b6c27d0424-0/groups/audit', 1798830518279631, NULL, 'eyJpc1BhdXNlZCI6dHJ1ZSwic2Vla3MiOnsiMCI6eyJpZCI6ImFmYjRjM2RmODRiNmMyN2QwNDI0LTMiLCJvZmZzZXQiOjZ9LCIxIjp7ImlkIjoiYWZiNGMzZGY4NGI2YzI3ZDA0MjQtMyIsIm9mZnNldCI6Nn0sIjIiOnsiaWQiOiJhZmI0YzNkZjg0YjZjMjdkMDQyNC0zIiwib2Zmc2V0IjowfX19');
INSERT INTO public.quorate_stream_entries VALUES ('stream/c1106cbc547a3402fbf1-0/positions/deposits-v2/0', 1798830521320719, NULL, 'eyJ0b2tlbiI6IjE3OTg4MzA1MjEwNzU0NDMiLCJvZmZzZXQiOjMsImlzQ29weSI6dHJ1ZSwibm90ZSI6IntcImF0XCI6M30iLCJzZWVrIjpudWxsfQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/c1106cbc547a3402fbf1-0/positions/deposits-v2/1', 1798830521363935, NULL, 'eyJ0b2tlbiI6IjE3OTg4MzA1MjEwNzU0NDQiLCJvZmZzZXQiOjMsImlzQ29weSI6dHJ1ZSwibm90ZSI6IntcImF0XCI6M30iLCJzZWVrIjpudWxsfQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/c1106cbc547a3402fbf1-0/positions/deposits-v2/2', 1798830521363936, NULL, 'eyJ0b2tlbiI6IjE3OTg4MzA1MjEwNzU0NDUiLCJvZmZzZXQiOjMsImlzQ29weSI6dHJ1ZSwibm90ZSI6IntcImF0XCI6M30iLCJzZWVrIjpudWxsfQ==');

INSERT INTO public.quorate_stream_head VALUES (1, 1798830521674996);

INSERT INTO public.quorate_stream_partitions VALUES ('afb4c3df84b6c27d0424-0/2', 0, 1, 72, 1798830517626);
INSERT INTO public.quorate_stream_partitions VALUES ('afb4c3df84b6c27d0424-2/0', 0, 1, 223, 1798830518074);
INSERT INTO public.quorate_stream_partitions VALUES ('afb4c3df84b6c27d0424-0/1', 3, 9, 230, 1798830518305);
INSERT INTO public.quorate_stream_partitions VALUES ('afb4c3df84b6c27d0424-0/0', 3, 9, 230, 1798830518305);
INSERT INTO public.quorate_stream_partitions VALUES ('afb4c3df84b6c27d0424-6/0', 0, 6, 232, 1798830518394);
INSERT INTO public.quorate_stream_partitions VALUES ('c1106cbc547a3402fbf1-a/0', 0, 3, 341, 1798830521570);
INSERT INTO public.quorate_stream_partitions VALUES ('c1106cbc547a3402fbf1-0/1', 0, 4, 384, 1798830521694);
INSERT INTO public.quorate_stream_partitions VALUES ('c1106cbc547a3402fbf1-0/0', 0, 4, 392, 1798830521715);
INSERT INTO public.quorate_stream_partitions VALUES ('c1106cbc547a3402fbf1-0/2', 0, 4, 424, 1798830521731);

INSERT INTO public.quorate_stream_positions VALUES ('c1106cbc547a3402fbf1-0/deposits-v1/0', 'c1106cbc547a3402fbf1-c..........................................2:632547555', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('c1106cbc547a3402fbf1-0/deposits-v1/1', 'c1106cbc547a3402fbf1-d..........................................2:300209734', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('c1106cbc547a3402fbf1-0/deposits-v1/2', 'c1106cbc547a3402fbf1-e..........................................2:2856195044', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('c1106cbc547a3402fbf1-0/deposits-v2/0', 'c1106cbc547a3402fbf1-h..........................................2:632547555', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('c1106cbc547a3402fbf1-0/deposits-v2/1', 'c1106cbc547a3402fbf1-i..........................................2:300209734', 3, '', NULL);
INSERT INTO public.quorate_stream_positions VALUES ('c1106cbc547a3402fbf1-0/deposits-v2/2', 'c1106cbc547a3402fbf1-j..........................................2:2856195044', 3, '', NULL);

INSERT INTO public.quorate_stream_records VALUES (0, 1798830517407, NULL, 37, 'afb4c3df84b6c27d0424-0/0', 'r2', 'k2', NULL, '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (1, 1798830517407, NULL, 37, 'afb4c3df84b6c27d0424-0/0', 'r3', 'k3', NULL, '{}', '3');
INSERT INTO public.quorate_stream_records VALUES (2, 1798830517407, NULL, 37, 'afb4c3df84b6c27d0424-0/0', 'r5', 'k5', NULL, '{}', '5');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830517407, NULL, 37, 'afb4c3df84b6c27d0424-0/1', 'r0', 'k0', NULL, '{}', '0');
INSERT INTO public.quorate_stream_records VALUES (1, 1798830517407, NULL, 37, 'afb4c3df84b6c27d0424-0/1', 'r1', 'k1', NULL, '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (2, 1798830517407, NULL, 37, 'afb4c3df84b6c27d0424-0/1', 'r4', 'k4', NULL, '{}', '4');
INSERT INTO public.quorate_stream_records VALUES (3, 1798830517593, NULL, 37, 'afb4c3df84b6c27d0424-0/0', 'r8', 'k2', NULL, '{}', '8');
INSERT INTO public.quorate_stream_records VALUES (4, 1798830517593, NULL, 37, 'afb4c3df84b6c27d0424-0/0', 'r9', 'k3', NULL, '{}', '9');
INSERT INTO public.quorate_stream_records VALUES (5, 1798830517593, NULL, 39, 'afb4c3df84b6c27d0424-0/0', 'r11', 'k5', NULL, '{}', '11');
INSERT INTO public.quorate_stream_records VALUES (3, 1798830517593, NULL, 37, 'afb4c3df84b6c27d0424-0/1', 'r6', 'k0', NULL, '{}', '6');
INSERT INTO public.quorate_stream_records VALUES (4, 1798830517593, NULL, 37, 'afb4c3df84b6c27d0424-0/1', 'r7', 'k1', NULL, '{}', '7');
INSERT INTO public.quorate_stream_records VALUES (5, 1798830517593, NULL, 39, 'afb4c3df84b6c27d0424-0/1', 'r10', 'k4', NULL, '{}', '10');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830517626, NULL, 72, 'afb4c3df84b6c27d0424-0/2', 'odd', 'Kovač 😀', NULL, '{"a.b":"x\ny"}', '{"to":"ann"}');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830518074, NULL, 223, 'afb4c3df84b6c27d0424-2/0', 'afb4c3df84b6c27d0424-0:2.0:', 'Kovač 😀', NULL, '{"a.b":"x\ny","quorate-dead":"{\"attempts\":1,\"error\":\"no address\",\"id\":\"odd\",\"partition\":2,\"offset\":0,\"time\":1798830517626,\"version\":null}"}', '{"to":"ann"}');
INSERT INTO public.quorate_stream_records VALUES (6, 1798830518305, NULL, 39, 'afb4c3df84b6c27d0424-0/0', 'r14', 'k2', NULL, '{}', '14');
INSERT INTO public.quorate_stream_records VALUES (7, 1798830518305, NULL, 39, 'afb4c3df84b6c27d0424-0/0', 'r15', 'k3', NULL, '{}', '15');
INSERT INTO public.quorate_stream_records VALUES (8, 1798830518305, NULL, 39, 'afb4c3df84b6c27d0424-0/0', 'r17', 'k5', NULL, '{}', '17');
INSERT INTO public.quorate_stream_records VALUES (6, 1798830518305, NULL, 39, 'afb4c3df84b6c27d0424-0/1', 'r12', 'k0', NULL, '{}', '12');
INSERT INTO public.quorate_stream_records VALUES (7, 1798830518305, NULL, 39, 'afb4c3df84b6c27d0424-0/1', 'r13', 'k1', NULL, '{}', '13');
INSERT INTO public.quorate_stream_records VALUES (8, 1798830518305, NULL, 39, 'afb4c3df84b6c27d0424-0/1', 'r16', 'k4', NULL, '{}', '16');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830518361, 1, 58, 'afb4c3df84b6c27d0424-6/0', 'afb4c3df84b6c27d0424-4', 'ann', 'afb4c3df84b6c27d0424-6/0/kann', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (1, 1798830518361, 2, 58, 'afb4c3df84b6c27d0424-6/0', 'afb4c3df84b6c27d0424-5', 'ann', 'afb4c3df84b6c27d0424-6/0/kann', '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (4, 1798830518394, 3, 58, 'afb4c3df84b6c27d0424-6/0', 'afb4c3df84b6c27d0424-9', 'ann', 'afb4c3df84b6c27d0424-6/0/kann', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (5, 1798830518394, 4, 58, 'afb4c3df84b6c27d0424-6/0', 'afb4c3df84b6c27d0424-a', 'ann', 'afb4c3df84b6c27d0424-6/0/kann', '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830518848, 1, 96, 'c1106cbc547a3402fbf1-0/1', 'c1106cbc547a3402fbf1-1', 'ann', 'c1106cbc547a3402fbf1-0/1/kann', '{"command-id":"request-1"}', '{"amount":1}');
INSERT INTO public.quorate_stream_records VALUES (1, 1798830518899, 2, 96, 'c1106cbc547a3402fbf1-0/1', 'c1106cbc547a3402fbf1-2', 'ann', 'c1106cbc547a3402fbf1-0/1/kann', '{"command-id":"request-2"}', '{"amount":2}');
INSERT INTO public.quorate_stream_records VALUES (2, 1798830518927, 3, 96, 'c1106cbc547a3402fbf1-0/1', 'c1106cbc547a3402fbf1-3', 'ann', 'c1106cbc547a3402fbf1-0/1/kann', '{"command-id":"request-3"}', '{"amount":3}');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830518996, 1, 98, 'c1106cbc547a3402fbf1-0/0', 'c1106cbc547a3402fbf1-4', 'bob', 'c1106cbc547a3402fbf1-0/0/kbob', '{"command-id":"request-11"}', '{"amount":11}');
INSERT INTO public.quorate_stream_records VALUES (1, 1798830519037, 2, 98, 'c1106cbc547a3402fbf1-0/0', 'c1106cbc547a3402fbf1-5', 'bob', 'c1106cbc547a3402fbf1-0/0/kbob', '{"command-id":"request-12"}', '{"amount":12}');
INSERT INTO public.quorate_stream_records VALUES (2, 1798830519068, 3, 98, 'c1106cbc547a3402fbf1-0/0', 'c1106cbc547a3402fbf1-6', 'bob', 'c1106cbc547a3402fbf1-0/0/kbob', '{"command-id":"request-13"}', '{"amount":13}');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830519129, 1, 106, 'c1106cbc547a3402fbf1-0/2', 'c1106cbc547a3402fbf1-7', 'Kovač 😀', 'c1106cbc547a3402fbf1-0/2/kKovač 😀', '{"command-id":"request-21"}', '{"amount":21}');
INSERT INTO public.quorate_stream_records VALUES (1, 1798830519152, 2, 106, 'c1106cbc547a3402fbf1-0/2', 'c1106cbc547a3402fbf1-8', 'Kovač 😀', 'c1106cbc547a3402fbf1-0/2/kKovač 😀', '{"command-id":"request-22"}', '{"amount":22}');
INSERT INTO public.quorate_stream_records VALUES (2, 1798830519192, 3, 106, 'c1106cbc547a3402fbf1-0/2', 'c1106cbc547a3402fbf1-9', 'Kovač 😀', 'c1106cbc547a3402fbf1-0/2/kKovač 😀', '{"command-id":"request-23"}', '{"amount":23}');
INSERT INTO public.quorate_stream_records VALUES (0, 1798830520803, NULL, 113, 'c1106cbc547a3402fbf1-a/0', 'c1106cbc547a3402fbf1-f', 'c1106cbc547a3402fbf1-0/deposits', NULL, '{}', '{"mark":"ready","version":1}');
INSERT INTO public.quorate_stream_records VALUES (1, 1798830521503, NULL, 113, 'c1106cbc547a3402fbf1-a/0', 'c1106cbc547a3402fbf1-k', 'c1106cbc547a3402fbf1-0/deposits', NULL, '{}', '{"mark":"ready","version":2}');
INSERT INTO public.quorate_stream_records VALUES (2, 1798830521570, NULL, 115, 'c1106cbc547a3402fbf1-a/0', 'c1106cbc547a3402fbf1-l', 'c1106cbc547a3402fbf1-0/deposits', NULL, '{}', '{"mark":"dropped","version":1}');
INSERT INTO public.quorate_stream_records VALUES (3, 1798830521694, 4, 96, 'c1106cbc547a3402fbf1-0/1', 'c1106cbc547a3402fbf1-m', 'ann', 'c1106cbc547a3402fbf1-0/1/kann', '{"command-id":"request-4"}', '{"amount":4}');
INSERT INTO public.quorate_stream_records VALUES (3, 1798830521715, 4, 98, 'c1106cbc547a3402fbf1-0/0', 'c1106cbc547a3402fbf1-n', 'bob', 'c1106cbc547a3402fbf1-0/0/kbob', '{"command-id":"request-14"}', '{"amount":14}');
INSERT INTO public.quorate_stream_records VALUES (3, 1798830521731, 4, 106, 'c1106cbc547a3402fbf1-0/2', 'c1106cbc547a3402fbf1-o', 'Kovač 😀', 'c1106cbc547a3402fbf1-0/2/kKovač 😀', '{"command-id":"request-24"}', '{"amount":24}');

INSERT INTO public.quorate_stream_streams VALUES ('feed', 'afb4c3df84b6c27d0424-0', 3, 'murmur3', 0, 1000000000, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('feed.mail.dead', 'afb4c3df84b6c27d0424-2', 1, 'murmur3', 0, NULL, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('events', 'afb4c3df84b6c27d0424-6', 1, 'murmur3', 1, NULL, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('accounts', 'c1106cbc547a3402fbf1-0', 3, 'murmur3', 1, NULL, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('quorate.projections', 'c1106cbc547a3402fbf1-a', 1, 'murmur3', 0, NULL, NULL);

INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-0/0/tstart', 3);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-0/0/ttime', 1798830517407);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-0/1/tstart', 3);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-0/1/ttime', 1798830517407);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/rafb4c3df84b6c27d0424-4', 1);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/rafb4c3df84b6c27d0424-5', 2);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/rafb4c3df84b6c27d0424-7', 1);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/rafb4c3df84b6c27d0424-8', 2);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/kann', 4);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/rafb4c3df84b6c27d0424-9', 3);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/rafb4c3df84b6c27d0424-a', 4);
INSERT INTO public.quorate_stream_versions VALUES ('afb4c3df84b6c27d0424-6/0/kbob', -1);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/1/rc1106cbc547a3402fbf1-1', 1);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/1/rc1106cbc547a3402fbf1-2', 2);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/1/rc1106cbc547a3402fbf1-3', 3);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/0/rc1106cbc547a3402fbf1-4', 1);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/0/rc1106cbc547a3402fbf1-5', 2);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/0/rc1106cbc547a3402fbf1-6', 3);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/2/rc1106cbc547a3402fbf1-7', 1);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/2/rc1106cbc547a3402fbf1-8', 2);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/2/rc1106cbc547a3402fbf1-9', 3);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/1/kann', 4);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/1/rc1106cbc547a3402fbf1-m', 4);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/0/kbob', 4);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/0/rc1106cbc547a3402fbf1-n', 4);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/2/kKovač 😀', 4);
INSERT INTO public.quorate_stream_versions VALUES ('c1106cbc547a3402fbf1-0/2/rc1106cbc547a3402fbf1-o', 4);

SELECT pg_catalog.setval('public.quorate_jobs_jobs_seq_seq', 9, true);

SELECT pg_catalog.setval('public.quorate_jobs_notes_seq_seq', 1798830522109001, true);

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

