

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

INSERT INTO public.quorate_stream_entries VALUES ('stream/dc5a8fe1fb531e4523d1-0/groups/mail', 1798525360167923, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.dc5a8fe1fb531e4523d1-0.mail/layout', 1798525360179368, NULL, 'eyJjb3VudCI6MywiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/dc5a8fe1fb531e4523d1-0/positions/mail/0', 1798525360386770, NULL, 'eyJ0b2tlbiI6IjE3OTg1MjUzNjAxOTcxNzciLCJvZmZzZXQiOjYsImlzQ29weSI6ZmFsc2UsInNlZWsiOm51bGx9');
INSERT INTO public.quorate_stream_entries VALUES ('stream/dc5a8fe1fb531e4523d1-0/positions/mail/2', 1798525360414306, NULL, 'eyJ0b2tlbiI6IjE3OTg1MjUzNjAxOTc1MDEiLCJvZmZzZXQiOjEsImlzQ29weSI6ZmFsc2UsInNlZWsiOm51bGx9');
INSERT INTO public.quorate_stream_entries VALUES ('stream/dc5a8fe1fb531e4523d1-0/positions/mail/1', 1798525360421538, NULL, 'eyJ0b2tlbiI6IjE3OTg1MjUzNjAxOTg4ODciLCJvZmZzZXQiOjYsImlzQ29weSI6ZmFsc2UsInNlZWsiOm51bGx9');
INSERT INTO public.quorate_stream_entries VALUES ('stream/dc5a8fe1fb531e4523d1-0/groups/audit', 1798525360566593, NULL, 'eyJpc1BhdXNlZCI6dHJ1ZSwic2Vla3MiOnsiMCI6eyJpZCI6ImRjNWE4ZmUxZmI1MzFlNDUyM2QxLTMiLCJvZmZzZXQiOjZ9LCIxIjp7ImlkIjoiZGM1YThmZTFmYjUzMWU0NTIzZDEtMyIsIm9mZnNldCI6Nn0sIjIiOnsiaWQiOiJkYzVhOGZlMWZiNTMxZTQ1MjNkMS0zIiwib2Zmc2V0IjowfX19');

INSERT INTO public.quorate_stream_head VALUES (1, 1798525360566593);

INSERT INTO public.quorate_stream_partitions VALUES ('dc5a8fe1fb531e4523d1-0/2', 0, 1, 72, 1798525360156);
INSERT INTO public.quorate_stream_partitions VALUES ('dc5a8fe1fb531e4523d1-2/0', 0, 1, 223, 1798525360311);
INSERT INTO public.quorate_stream_partitions VALUES ('dc5a8fe1fb531e4523d1-0/0', 3, 9, 230, 1798525360572);
INSERT INTO public.quorate_stream_partitions VALUES ('dc5a8fe1fb531e4523d1-0/1', 3, 9, 230, 1798525360572);
INSERT INTO public.quorate_stream_partitions VALUES ('dc5a8fe1fb531e4523d1-6/0', 0, 6, 232, 1798525360609);

INSERT INTO public.quorate_stream_records VALUES (0, 1798525360120, NULL, 37, 'dc5a8fe1fb531e4523d1-0/0', 'r2', 'k2', NULL, '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (1, 1798525360120, NULL, 37, 'dc5a8fe1fb531e4523d1-0/0', 'r3', 'k3', NULL, '{}', '3');
INSERT INTO public.quorate_stream_records VALUES (2, 1798525360120, NULL, 37, 'dc5a8fe1fb531e4523d1-0/0', 'r5', 'k5', NULL, '{}', '5');
INSERT INTO public.quorate_stream_records VALUES (0, 1798525360120, NULL, 37, 'dc5a8fe1fb531e4523d1-0/1', 'r0', 'k0', NULL, '{}', '0');
INSERT INTO public.quorate_stream_records VALUES (1, 1798525360120, NULL, 37, 'dc5a8fe1fb531e4523d1-0/1', 'r1', 'k1', NULL, '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (2, 1798525360120, NULL, 37, 'dc5a8fe1fb531e4523d1-0/1', 'r4', 'k4', NULL, '{}', '4');
INSERT INTO public.quorate_stream_records VALUES (3, 1798525360151, NULL, 37, 'dc5a8fe1fb531e4523d1-0/0', 'r8', 'k2', NULL, '{}', '8');
INSERT INTO public.quorate_stream_records VALUES (4, 1798525360151, NULL, 37, 'dc5a8fe1fb531e4523d1-0/0', 'r9', 'k3', NULL, '{}', '9');
INSERT INTO public.quorate_stream_records VALUES (5, 1798525360151, NULL, 39, 'dc5a8fe1fb531e4523d1-0/0', 'r11', 'k5', NULL, '{}', '11');
INSERT INTO public.quorate_stream_records VALUES (3, 1798525360151, NULL, 37, 'dc5a8fe1fb531e4523d1-0/1', 'r6', 'k0', NULL, '{}', '6');
INSERT INTO public.quorate_stream_records VALUES (4, 1798525360151, NULL, 37, 'dc5a8fe1fb531e4523d1-0/1', 'r7', 'k1', NULL, '{}', '7');
INSERT INTO public.quorate_stream_records VALUES (5, 1798525360151, NULL, 39, 'dc5a8fe1fb531e4523d1-0/1', 'r10', 'k4', NULL, '{}', '10');
INSERT INTO public.quorate_stream_records VALUES (0, 1798525360156, NULL, 72, 'dc5a8fe1fb531e4523d1-0/2', 'odd', 'Kovač 😀', NULL, '{"a.b":"x\ny"}', '{"to":"ann"}');
INSERT INTO public.quorate_stream_records VALUES (0, 1798525360311, NULL, 223, 'dc5a8fe1fb531e4523d1-2/0', 'dc5a8fe1fb531e4523d1-0:2.0:', 'Kovač 😀', NULL, '{"a.b":"x\ny","quorate-dead":"{\"attempts\":1,\"error\":\"no address\",\"id\":\"odd\",\"partition\":2,\"offset\":0,\"time\":1798525360156,\"version\":null}"}', '{"to":"ann"}');
INSERT INTO public.quorate_stream_records VALUES (6, 1798525360572, NULL, 39, 'dc5a8fe1fb531e4523d1-0/0', 'r14', 'k2', NULL, '{}', '14');
INSERT INTO public.quorate_stream_records VALUES (7, 1798525360572, NULL, 39, 'dc5a8fe1fb531e4523d1-0/0', 'r15', 'k3', NULL, '{}', '15');
INSERT INTO public.quorate_stream_records VALUES (8, 1798525360572, NULL, 39, 'dc5a8fe1fb531e4523d1-0/0', 'r17', 'k5', NULL, '{}', '17');
INSERT INTO public.quorate_stream_records VALUES (6, 1798525360572, NULL, 39, 'dc5a8fe1fb531e4523d1-0/1', 'r12', 'k0', NULL, '{}', '12');
INSERT INTO public.quorate_stream_records VALUES (7, 1798525360572, NULL, 39, 'dc5a8fe1fb531e4523d1-0/1', 'r13', 'k1', NULL, '{}', '13');
INSERT INTO public.quorate_stream_records VALUES (8, 1798525360572, NULL, 39, 'dc5a8fe1fb531e4523d1-0/1', 'r16', 'k4', NULL, '{}', '16');
INSERT INTO public.quorate_stream_records VALUES (0, 1798525360586, 1, 58, 'dc5a8fe1fb531e4523d1-6/0', 'dc5a8fe1fb531e4523d1-4', 'ann', 'dc5a8fe1fb531e4523d1-6/0/kann', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (1, 1798525360586, 2, 58, 'dc5a8fe1fb531e4523d1-6/0', 'dc5a8fe1fb531e4523d1-5', 'ann', 'dc5a8fe1fb531e4523d1-6/0/kann', '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (4, 1798525360609, 3, 58, 'dc5a8fe1fb531e4523d1-6/0', 'dc5a8fe1fb531e4523d1-9', 'ann', 'dc5a8fe1fb531e4523d1-6/0/kann', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (5, 1798525360609, 4, 58, 'dc5a8fe1fb531e4523d1-6/0', 'dc5a8fe1fb531e4523d1-a', 'ann', 'dc5a8fe1fb531e4523d1-6/0/kann', '{}', '2');

INSERT INTO public.quorate_stream_streams VALUES ('feed', 'dc5a8fe1fb531e4523d1-0', 3, 'murmur3', 0, 1000000000, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('feed.mail.dead', 'dc5a8fe1fb531e4523d1-2', 1, 'murmur3', 0, NULL, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('events', 'dc5a8fe1fb531e4523d1-6', 1, 'murmur3', 1, NULL, NULL);

INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/rdc5a8fe1fb531e4523d1-4', 1);
INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/rdc5a8fe1fb531e4523d1-5', 2);
INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/rdc5a8fe1fb531e4523d1-7', 1);
INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/rdc5a8fe1fb531e4523d1-8', 2);
INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/rdc5a8fe1fb531e4523d1-9', 3);
INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/kann', 4);
INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/rdc5a8fe1fb531e4523d1-a', 4);
INSERT INTO public.quorate_stream_versions VALUES ('dc5a8fe1fb531e4523d1-6/0/kbob', -1);

SELECT pg_catalog.setval('public.quorate_stream_pending_seq_seq', 1, false);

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

CREATE INDEX quorate_stream_entries_owner ON public.quorate_stream_entries USING btree (owner) WHERE (owner IS NOT NULL);

CREATE INDEX quorate_stream_pending_id ON public.quorate_stream_pending USING btree (id);

CREATE INDEX quorate_stream_pending_line ON public.quorate_stream_pending USING btree (line, version) WHERE (line IS NOT NULL);

CREATE INDEX quorate_stream_pending_order ON public.quorate_stream_pending USING btree (part, seq);

CREATE INDEX quorate_stream_records_line ON public.quorate_stream_records USING btree (line, version) WHERE (line IS NOT NULL);

