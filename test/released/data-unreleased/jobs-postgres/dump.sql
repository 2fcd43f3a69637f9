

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

INSERT INTO public.quorate_jobs_children VALUES ('ea4dc8a686bf29095d24-2', 0, NULL, NULL);
INSERT INTO public.quorate_jobs_children VALUES ('ea4dc8a686bf29095d24-2', 1, NULL, NULL);

INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (4, 1798513739474, 1798513739474, 1798513739474, NULL, 0, 0, 0, 0, 0, 0, 0, 'mails', 'mails/second', 'ann', 'mails/ann', NULL, NULL, NULL, '"second"', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (5, 1798513739482, 1798513739482, 1798513739482, NULL, 0, 0, 0, 0, 0, 0, 0, 'mails', 'mails/third', 'ann', 'mails/ann', NULL, NULL, NULL, '"third"', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (6, 1798513739489, 2798513739489, 2798513739489, NULL, 0, 0, 0, 0, 3, 0, 5, 'mails', 'mails/later', NULL, NULL, NULL, NULL, NULL, 'null', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (7, 1798513739499, 1798513739499, 1798513739499, NULL, 0, 0, 0, 0, 4, 0, 0, 'parts', 'parts/ea4dc8a686bf29095d24-3', NULL, NULL, NULL, NULL, '["mails","parent","ea4dc8a686bf29095d24-2",0]', '2', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (8, 1798513739499, 1798513739499, 1798513739499, NULL, 0, 0, 0, 0, 4, 0, 0, 'parts', 'parts/ea4dc8a686bf29095d24-4', NULL, NULL, NULL, NULL, '["mails","parent","ea4dc8a686bf29095d24-2",1]', '3', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (9, 1798513739499, 1798513739499, NULL, NULL, 0, 0, 2, 0, 2, 0, 0, 'mails', 'mails/parent', NULL, NULL, NULL, 'ea4dc8a686bf29095d24-2', NULL, 'null', '', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (1, 1798513739453, 1798513739619753, 1798513739453, 1798513739619, 1, 1, 0, 0, 6, 2, 0, 'mails', 'mails/done', NULL, NULL, 'ea4dc8a686bf29095d24-5', NULL, NULL, '{"to":"Kovač 😀"}', '', NULL, NULL, '{"result":{"sent":true}}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (2, 1798513739461, 1798513739634453, 1798513739461, 1798513739634, 1, 1, 0, 0, 7, 2, 0, 'mails', 'mails/dead', NULL, NULL, 'ea4dc8a686bf29095d24-6', NULL, NULL, '{"to":"Kovač 😀"}', '', NULL, NULL, '{"error":{"name":"FinalError","message":"no such address","code":"final","stack":"at send (mails.js:1:1)"}}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (3, 1798513739470, 1798513740677, 1798513739470, NULL, 1, 1, 0, 0, 5, 2, 0, 'mails', 'mails/running', 'ann', 'mails/ann', 'ea4dc8a686bf29095d24-7', NULL, NULL, '"running"', '', '0.5', '{"page":7}', NULL);

INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (4, 'mails', 'mails/ann', NULL, 1798513739646);

INSERT INTO public.quorate_jobs_queues VALUES ('parts', 1);
INSERT INTO public.quorate_jobs_queues VALUES ('mails', 0);
INSERT INTO public.quorate_jobs_queues VALUES ('reports', 0);

INSERT INTO public.quorate_jobs_schedules VALUES ('reports', 'nightly', '{"format":1,"definition":{"cron":"0 3 * * *","zone":"Europe/Berlin","missed":"latest","overlap":"wait","maxBacklog":100,"version":0},"since":1798513739784,"next":1798596000000,"last":null,"missed":0,"skipped":0,"open":[],"replaced":[]}');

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

SELECT pg_catalog.setval('public.quorate_jobs_jobs_seq_seq', 9, true);

SELECT pg_catalog.setval('public.quorate_jobs_notes_seq_seq', 4, true);

SELECT pg_catalog.setval('public.quorate_jobs_sizes_seq_seq', 10, true);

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

CREATE INDEX quorate_jobs_jobs_line ON public.quorate_jobs_jobs USING btree (line, standing, seq) WHERE (line IS NOT NULL);

CREATE INDEX quorate_jobs_jobs_order ON public.quorate_jobs_jobs USING btree (queue, stage, tier, moment, seq);

CREATE INDEX quorate_jobs_notes_order ON public.quorate_jobs_notes USING btree (queue, moment, seq);

CREATE INDEX quorate_jobs_rates_order ON public.quorate_jobs_rates USING btree (queue, full_at);

CREATE INDEX quorate_jobs_sizes_order ON public.quorate_jobs_sizes USING btree (queue);

