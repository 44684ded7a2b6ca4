SELECT pg_catalog.set_config('search_path', '', false);
CREATE SCHEMA kept_store;
CREATE FUNCTION kept_store.guard_floor() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO ''
    AS $$
    BEGIN
        PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true);
        INSERT INTO floors (at) SELECT at FROM (SELECT * FROM floors ORDER BY id DESC LIMIT 1) AS floor
        WHERE NEW.due_at < due_at
           OR NEW.is_ready = 1 AND (NEW.rank0, NEW.rank1, NEW.rank2, NEW.number) < (rank0, rank1, rank2, number)
           OR current_setting('transaction_isolation') <> 'read committed';
        RETURN NULL;
    END $$;
CREATE FUNCTION kept_store.note_steps() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO ''
    AS $$
    BEGIN
        PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true);
        IF TG_OP = 'TRUNCATE' THEN
            DELETE FROM steps;
            DELETE FROM counted;
            RETURN NULL;
        END IF;
        INSERT INTO steps SELECT * FROM (VALUES
            (CASE WHEN OLD.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE OLD.status END, '', '', '', -1),
            (CASE WHEN OLD.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE OLD.status END, OLD.tenant, OLD.type, CASE WHEN OLD.priority > 0 THEN 'H' WHEN OLD.priority = 0 THEN 'N' ELSE 'L' END, -1),
            (CASE WHEN NEW.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE NEW.status END, '', '', '', 1),
            (CASE WHEN NEW.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE NEW.status END, NEW.tenant, NEW.type, CASE WHEN NEW.priority > 0 THEN 'H' WHEN NEW.priority = 0 THEN 'N' ELSE 'L' END, 1)
        ) AS step(status, tenant, type, band, jobs)
        WHERE status = 'LIVE' OR (status IS NOT NULL AND tenant = '');
        RETURN NULL;
    END $$;
CREATE FUNCTION kept_store.raise_floor(is_needed boolean) RETURNS void
    LANGUAGE plpgsql
    SET lock_timeout TO '10'
    AS $$
    BEGIN
        IF is_needed THEN
            IF NOT (
    SELECT tgenabled <> 'D' FROM pg_trigger WHERE tgrelid = to_regclass('jobs') AND tgname = 'guards_floor') THEN
                ALTER TABLE jobs ENABLE TRIGGER guards_floor;
            END IF;
            LOCK TABLE floors IN SHARE ROW EXCLUSIVE MODE;
            INSERT INTO floors (rank0, rank1, rank2, number, due_at)
            SELECT rank0, rank1, rank2, number, (
                SELECT coalesce(min(due_at), recent) FROM jobs WHERE due_at < recent AND due_at >= (SELECT due_at FROM floors ORDER BY id DESC LIMIT 1))
            FROM CAST(extract(epoch FROM now()) * 1000 - 1000 AS bigint) AS recent, (
                (SELECT rank0, rank1, rank2, number FROM jobs WHERE is_ready = 1 AND (rank0, rank1, rank2, number) >= (SELECT rank0, rank1, rank2, number FROM floors ORDER BY id DESC LIMIT 1) ORDER BY rank0, rank1, rank2, number LIMIT 1)
                UNION ALL
                SELECT rank0, rank1, rank2, number FROM (SELECT * FROM jobs ORDER BY number DESC LIMIT 100) AS newest
                WHERE band IS NOT NULL) AS places
            ORDER BY rank0, rank1, rank2, number LIMIT 1;
        ELSIF (
    SELECT tgenabled <> 'D' FROM pg_trigger WHERE tgrelid = to_regclass('jobs') AND tgname = 'guards_floor') AND (SELECT at FROM floors ORDER BY id DESC LIMIT 1) < now() - interval '1 minute' THEN
            ALTER TABLE jobs DISABLE TRIGGER guards_floor;
            DELETE FROM floors;
            INSERT INTO floors DEFAULT VALUES;
        END IF;
    EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
        RETURN;
    END $$;
CREATE TABLE kept_store.counted (
    status text NOT NULL COLLATE pg_catalog."C",
    tenant text NOT NULL COLLATE pg_catalog."C",
    type text NOT NULL COLLATE pg_catalog."C",
    band text NOT NULL COLLATE pg_catalog."C",
    jobs bigint NOT NULL
);
CREATE TABLE kept_store.steps (
    status text COLLATE pg_catalog."C",
    tenant text COLLATE pg_catalog."C",
    type text COLLATE pg_catalog."C",
    band text COLLATE pg_catalog."C",
    jobs bigint
);
ALTER TABLE ONLY kept_store.steps REPLICA IDENTITY FULL;
CREATE VIEW kept_store.counts AS
 SELECT parts.status,
    parts.tenant,
    parts.type,
    parts.band,
    (sum(parts.jobs))::bigint AS jobs
   FROM ( SELECT counted.status,
            counted.tenant,
            counted.type,
            counted.band,
            counted.jobs
           FROM kept_store.counted
        UNION ALL
         SELECT steps.status,
            steps.tenant,
            steps.type,
            steps.band,
            steps.jobs
           FROM kept_store.steps) parts
  GROUP BY parts.status, parts.tenant, parts.type, parts.band;
CREATE SEQUENCE kept_store.endings
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
CREATE TABLE kept_store.floors (
    id bigint NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL,
    rank0 bigint DEFAULT '-9223372036854775807'::bigint NOT NULL,
    rank1 bigint DEFAULT '-9223372036854775807'::bigint NOT NULL,
    rank2 bigint DEFAULT '-9223372036854775807'::bigint NOT NULL,
    number bigint DEFAULT '-9223372036854775807'::bigint NOT NULL,
    due_at bigint DEFAULT '-9223372036854775807'::bigint NOT NULL
);
ALTER TABLE kept_store.floors ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME kept_store.floors_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE kept_store.jobkit_version (
    version integer NOT NULL
);
ALTER TABLE ONLY kept_store.jobkit_version REPLICA IDENTITY FULL;
CREATE TABLE kept_store.jobs (
    number bigint NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    priority bigint NOT NULL,
    tenant text NOT NULL COLLATE pg_catalog."C",
    cost bigint NOT NULL,
    submitted_at bigint NOT NULL,
    run_at bigint NOT NULL,
    status text NOT NULL COLLATE pg_catalog."C",
    attempts bigint NOT NULL,
    generation bigint NOT NULL,
    redrive_count bigint NOT NULL,
    worker_id text COLLATE pg_catalog."C",
    started_at bigint,
    lease_until bigint,
    ended_at bigint,
    outcome text COLLATE pg_catalog."C",
    finished_at bigint,
    failed_at bigint,
    dead_reason text COLLATE pg_catalog."C",
    pending_since bigint NOT NULL,
    rest_millis bigint,
    deadline bigint,
    request_key text COLLATE pg_catalog."C",
    content_hash text COLLATE pg_catalog."C",
    is_ready smallint NOT NULL,
    band text COLLATE pg_catalog."C",
    is_retry smallint NOT NULL,
    rank0 bigint NOT NULL,
    rank1 bigint NOT NULL,
    rank2 bigint NOT NULL,
    due_at bigint,
    finish_order bigint,
    last_error text COLLATE pg_catalog."C",
    payload text NOT NULL COLLATE pg_catalog."C",
    checkpoint text COLLATE pg_catalog."C",
    result text COLLATE pg_catalog."C",
    traceback text COLLATE pg_catalog."C",
    lease_policy text COLLATE pg_catalog."C"
);
ALTER TABLE kept_store.jobs ALTER COLUMN number ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME kept_store.jobs_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE kept_store.past_attempts (
    number bigint NOT NULL,
    generation bigint NOT NULL,
    attempt bigint NOT NULL,
    worker_id text NOT NULL COLLATE pg_catalog."C",
    started_at bigint NOT NULL,
    ended_at bigint NOT NULL,
    outcome text NOT NULL COLLATE pg_catalog."C",
    error text COLLATE pg_catalog."C",
    era bigint NOT NULL
);
CREATE TABLE kept_store.paused (
    type text NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE kept_store.redrives (
    number bigint NOT NULL,
    redrive_generation bigint NOT NULL,
    at bigint NOT NULL,
    run_at bigint NOT NULL,
    actor text COLLATE pg_catalog."C",
    note text COLLATE pg_catalog."C",
    has_new_payload smallint NOT NULL,
    deadline bigint,
    batch bigint
);
CREATE TABLE kept_store.totals (
    succeeded bigint NOT NULL,
    failed bigint NOT NULL,
    expired bigint NOT NULL,
    released bigint NOT NULL,
    redrives bigint NOT NULL,
    last_batch bigint NOT NULL,
    rules text DEFAULT '{}'::text NOT NULL COLLATE pg_catalog."C",
    last_leases text DEFAULT '[]'::text NOT NULL COLLATE pg_catalog."C"
);
ALTER TABLE ONLY kept_store.totals REPLICA IDENTITY FULL;
INSERT INTO kept_store.floors OVERRIDING SYSTEM VALUE VALUES
	(1, '2027-01-08 17:32:33.059022+00', -9223372036854775807, -9223372036854775807, -9223372036854775807, -9223372036854775807, -9223372036854775807);
INSERT INTO kept_store.jobkit_version VALUES
	(10);
INSERT INTO kept_store.jobs VALUES
	(2, 'succeeded', 3, 'acme', 7, 40, 70, 'SUCCEEDED', 2, 2, 0, 'worker-succeeded', 80, 180, 80, 'succeeded', 80, NULL, NULL, 60, 10, NULL, NULL, NULL, 0, 'H', 1, 1, -3, 70, NULL, 2, 'no route', 'Grüße, ''quoted'' \ ✉', NULL, 'sent', NULL, NULL),
	(3, 'cancelled', 0, 'default', 1, 80, 80, 'CANCELLED', 0, 0, 0, NULL, NULL, NULL, NULL, NULL, 80, NULL, NULL, 80, NULL, NULL, NULL, NULL, 0, 'N', 0, 1, 0, 80, NULL, 3, NULL, '', NULL, NULL, NULL, NULL),
	(4, 'ready', -1, 'acme', 2, 80, 80, 'PENDING', 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 80, NULL, NULL, 'order-1', '327e88a6bb4235cdf36ebb0ff25ab435aa09bbb4c2dded7954ccfb38c7da6bc9', 1, 'L', 0, 1, 1, 80, NULL, NULL, NULL, 'Grüße', NULL, NULL, NULL, NULL),
	(5, 'delayed', 0, 'default', 1, 80, 10000, 'PENDING', 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 80, NULL, 90000, 'order-2', 'b6235b54bd58530415dfd19c92d7e05bc0879d02820603132e3969ef69f9cd26', 0, NULL, 0, 0, 0, 0, 10000, NULL, NULL, '', NULL, NULL, NULL, NULL),
	(6, 'paused', 0, 'default', 1, 80, 80, 'PENDING', 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 80, NULL, NULL, NULL, NULL, 1, 'N', 0, 1, 0, 80, NULL, NULL, NULL, '', NULL, NULL, NULL, NULL),
	(7, 'released', 0, 'default', 1, 80, 80, 'PENDING', 0, 1, 0, 'worker-released', 100, 200, 100, 'released', NULL, NULL, NULL, 80, NULL, NULL, NULL, NULL, 1, 'N', 0, 1, 0, 80, NULL, NULL, NULL, '', NULL, NULL, NULL, NULL),
	(8, 'missed', 0, 'default', 1, 100, 100, 'DEAD', 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 105, 'deadline', 100, NULL, 105, NULL, NULL, 0, 'N', 0, 1, 0, 100, NULL, NULL, NULL, '', NULL, NULL, NULL, NULL),
	(9, 'permanent', 0, 'default', 1, 100, 100, 'DEAD', 1, 1, 0, 'worker-permanent', 120, 220, 120, 'failed', NULL, 120, 'permanent', 100, NULL, NULL, NULL, NULL, 0, 'N', 0, 1, 0, 100, NULL, NULL, 'no such mailbox', '', NULL, NULL, NULL, NULL),
	(10, 'exhausted', 0, 'default', 1, 120, 170, 'DEAD', 2, 3, 0, 'worker-exhausted', 180, 185, 185, 'expired', NULL, 185, 'attempts_exhausted', 160, 10, NULL, NULL, NULL, 0, 'N', 1, 1, 0, 170, NULL, NULL, 'lease expired', '', NULL, NULL, NULL, NULL),
	(11, 'waits', 0, 'default', 1, 185, 510, 'PENDING', 0, 3, 1, NULL, 245, 250, 250, 'expired', NULL, NULL, NULL, 510, NULL, NULL, NULL, NULL, 1, 'N', 0, 1, 0, 510, NULL, NULL, 'lease expired', '', NULL, NULL, NULL, NULL),
	(13, 'redriven-cancelled', 0, 'default', 1, 315, 510, 'CANCELLED', 0, 3, 1, NULL, 375, 380, 380, 'expired', 510, NULL, NULL, 510, NULL, NULL, NULL, NULL, 0, 'N', 0, 1, 0, 510, NULL, 4, 'lease expired', '', NULL, NULL, NULL, NULL),
	(12, 'runs-again', 0, 'default', 1, 250, 513, 'PENDING', 0, 3, 1, NULL, 310, 315, 315, 'expired', NULL, NULL, NULL, 510, NULL, NULL, NULL, NULL, 1, 'N', 0, 1, 0, 513, NULL, NULL, 'lease expired', '', NULL, NULL, NULL, NULL),
	(15, 'released-again', 0, 'default', 1, 445, 511, 'PENDING', 0, 4, 1, 'worker-released-again', 531, 631, 531, 'released', NULL, NULL, NULL, 511, NULL, NULL, NULL, NULL, 1, 'N', 0, 1, 0, 511, NULL, NULL, 'lease expired', '', NULL, NULL, NULL, NULL),
	(14, 'redriven-twice', 0, 'default', 1, 380, 538, 'PENDING', 0, 3, 2, NULL, 440, 445, 445, 'expired', NULL, NULL, NULL, 538, NULL, 90538, NULL, NULL, 1, 'N', 0, 1, 0, 538, 90538, NULL, 'lease expired', '', NULL, NULL, NULL, NULL),
	(16, 'released-late', 0, 'default', 1, 538, 569, 'PENDING', 0, 1, 1, NULL, 558, 658, 568, 'released', NULL, NULL, NULL, 569, NULL, 90569, NULL, NULL, 1, 'N', 0, 1, 0, 569, 90569, NULL, NULL, '', NULL, NULL, NULL, NULL),
	(17, 'released-late-runs-again', 0, 'default', 1, 569, 600, 'PENDING', 0, 1, 1, NULL, 589, 689, 599, 'released', NULL, NULL, NULL, 600, NULL, 90600, NULL, NULL, 1, 'N', 0, 1, 0, 600, 90600, NULL, NULL, '', NULL, NULL, NULL, NULL),
	(18, 'running', 0, 'default', 1, 600, 600, 'RUNNING', 1, 1, 0, 'worker-running', 620, 10620, NULL, NULL, NULL, NULL, NULL, 600, NULL, NULL, NULL, NULL, 0, 'N', 0, 1, 0, 600, 10620, NULL, NULL, '', 'half done', NULL, NULL, NULL),
	(19, 'backs-off', 0, 'default', 1, 620, 650, 'PENDING', 1, 1, 0, 'worker-backs-off', 640, 740, 640, 'failed', NULL, NULL, NULL, 640, 10, NULL, NULL, NULL, 0, 'N', 0, 1, 0, 620, 650, NULL, 'busy', '', NULL, NULL, NULL, NULL);
INSERT INTO kept_store.past_attempts VALUES
	(2, 1, 1, 'worker-succeeded', 60, 60, 'failed', 'no route', 0),
	(10, 1, 1, 'worker-exhausted', 140, 140, 'released', NULL, 0),
	(10, 2, 1, 'worker-exhausted', 160, 160, 'failed', 'down', 0),
	(11, 1, 1, 'worker-waits', 205, 205, 'released', NULL, 0),
	(11, 2, 1, 'worker-waits', 225, 225, 'failed', 'down', 0),
	(12, 1, 1, 'worker-runs-again', 270, 270, 'released', NULL, 0),
	(12, 2, 1, 'worker-runs-again', 290, 290, 'failed', 'down', 0),
	(13, 1, 1, 'worker-redriven-cancelled', 335, 335, 'released', NULL, 0),
	(13, 2, 1, 'worker-redriven-cancelled', 355, 355, 'failed', 'down', 0),
	(14, 1, 1, 'worker-redriven-twice', 400, 400, 'released', NULL, 0),
	(14, 2, 1, 'worker-redriven-twice', 420, 420, 'failed', 'down', 0),
	(15, 1, 1, 'worker-released-again', 465, 465, 'released', NULL, 0),
	(15, 2, 1, 'worker-released-again', 485, 485, 'failed', 'down', 0),
	(11, 3, 2, 'worker-waits', 245, 250, 'expired', 'lease expired', 0),
	(12, 3, 2, 'worker-runs-again', 310, 315, 'expired', 'lease expired', 0),
	(13, 3, 2, 'worker-redriven-cancelled', 375, 380, 'expired', 'lease expired', 0),
	(15, 3, 2, 'worker-released-again', 505, 510, 'expired', 'lease expired', 0),
	(14, 3, 2, 'worker-redriven-twice', 440, 445, 'expired', 'lease expired', 0),
	(16, 1, 1, 'worker-released-late', 558, 568, 'released', NULL, 0),
	(17, 1, 1, 'worker-released-late-runs-again', 589, 599, 'released', NULL, 0);
INSERT INTO kept_store.paused VALUES
	('paused');
INSERT INTO kept_store.redrives VALUES
	(11, 1, 510, 510, 'operator', 'both', 0, NULL, 1),
	(12, 1, 510, 513, 'operator', 'both', 0, NULL, 1),
	(13, 1, 510, 510, NULL, NULL, 0, NULL, NULL),
	(15, 1, 511, 511, 'operator', 'it''s up again', 0, NULL, NULL),
	(14, 1, 532, 532, 'operator', 'it''s up again', 0, 537, NULL),
	(14, 2, 538, 538, 'operator', 'it''s up again', 0, 90538, NULL),
	(16, 1, 569, 569, 'operator', 'it''s up again', 0, 90569, NULL),
	(17, 1, 600, 600, 'operator', 'it''s up again', 0, 90600, NULL);
INSERT INTO kept_store.steps VALUES
	('LIVE', '', '', '', 1),
	('LIVE', 'acme', 'pruned', 'H', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'acme', 'pruned', 'H', -1),
	('SUCCEEDED', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'acme', 'succeeded', 'H', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'acme', 'succeeded', 'H', -1),
	('SUCCEEDED', '', '', '', 1),
	('SUCCEEDED', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'cancelled', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'cancelled', 'N', -1),
	('CANCELLED', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'acme', 'ready', 'L', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'delayed', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'paused', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'released', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'missed', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'permanent', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'missed', 'N', -1),
	('DEAD', '', '', '', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'permanent', 'N', -1),
	('DEAD', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'exhausted', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'exhausted', 'N', -1),
	('DEAD', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'waits', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'waits', 'N', -1),
	('DEAD', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'runs-again', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'runs-again', 'N', -1),
	('DEAD', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'redriven-cancelled', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'redriven-cancelled', 'N', -1),
	('DEAD', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'redriven-twice', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'redriven-twice', 'N', -1),
	('DEAD', '', '', '', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'released-again', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'released-again', 'N', -1),
	('DEAD', '', '', '', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'waits', 'N', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'runs-again', 'N', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'redriven-cancelled', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'redriven-cancelled', 'N', -1),
	('CANCELLED', '', '', '', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'released-again', 'N', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'redriven-twice', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'redriven-twice', 'N', -1),
	('DEAD', '', '', '', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'redriven-twice', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'released-late', 'N', 1),
	('LIVE', '', '', '', -1),
	('LIVE', 'default', 'released-late', 'N', -1),
	('DEAD', '', '', '', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'released-late', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'released-late-runs-again', 'N', 1),
	('LIVE', '', '', '', -1);
INSERT INTO kept_store.steps VALUES
	('LIVE', 'default', 'released-late-runs-again', 'N', -1),
	('DEAD', '', '', '', 1),
	('DEAD', '', '', '', -1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'released-late-runs-again', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'running', 'N', 1),
	('LIVE', '', '', '', 1),
	('LIVE', 'default', 'backs-off', 'N', 1);
INSERT INTO kept_store.totals VALUES
	(1, 1, 0, 0, 0, 1, '{"base_backoff_millis": 10, "max_attempts": 2, "max_backoff_millis": 100, "max_queued": 100, "order": "strict"}', '[]');
SELECT pg_catalog.setval('kept_store.endings', 4, true);
SELECT pg_catalog.setval('kept_store.floors_id_seq', 1, true);
SELECT pg_catalog.setval('kept_store.jobs_number_seq', 19, true);
ALTER TABLE ONLY kept_store.past_attempts
    ADD CONSTRAINT attempts_pkey PRIMARY KEY (number, generation);
ALTER TABLE ONLY kept_store.counted
    ADD CONSTRAINT counted_pkey PRIMARY KEY (status, tenant, type, band);
ALTER TABLE ONLY kept_store.floors
    ADD CONSTRAINT floors_pkey PRIMARY KEY (id);
ALTER TABLE ONLY kept_store.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (number);
ALTER TABLE ONLY kept_store.paused
    ADD CONSTRAINT paused_pkey PRIMARY KEY (type);
ALTER TABLE ONLY kept_store.redrives
    ADD CONSTRAINT redrives_pkey PRIMARY KEY (number, redrive_generation);
CREATE INDEX attempts_in_vain ON kept_store.past_attempts USING btree (outcome);
CREATE INDEX jobs_bound ON kept_store.jobs USING btree (submitted_at) WHERE ((finish_order IS NOT NULL) AND (request_key IS NOT NULL));
CREATE INDEX jobs_by_age ON kept_store.jobs USING btree (tenant, (
CASE
    WHEN (priority > 0) THEN 1
    WHEN (priority = 0) THEN 0
    ELSE '-1'::integer
END), GREATEST(run_at, pending_since)) WHERE (is_ready = 1);
CREATE UNIQUE INDEX jobs_by_key ON kept_store.jobs USING btree (tenant, request_key) WHERE (request_key IS NOT NULL);
CREATE INDEX jobs_by_status ON kept_store.jobs USING btree (status, number);
CREATE INDEX jobs_by_type ON kept_store.jobs USING btree (type, rank0, rank1, rank2, number) WHERE (is_ready = 1);
CREATE INDEX jobs_due ON kept_store.jobs USING btree (due_at, number) WHERE (due_at IS NOT NULL);
CREATE INDEX jobs_finished ON kept_store.jobs USING btree (finish_order) WHERE (finish_order IS NOT NULL);
CREATE INDEX jobs_free ON kept_store.jobs USING btree (request_key, finish_order) WHERE ((finish_order IS NOT NULL) AND (request_key IS NULL));
CREATE INDEX jobs_in_line ON kept_store.jobs USING btree (rank0, rank1, rank2, number) WHERE (is_ready = 1);
CREATE INDEX jobs_in_vain ON kept_store.jobs USING btree (outcome) WHERE ((outcome <> 'succeeded'::text) AND (worker_id IS NOT NULL));
CREATE INDEX jobs_set_back ON kept_store.jobs USING btree (GREATEST(submitted_at, pending_since, COALESCE(started_at, submitted_at), COALESCE(ended_at, submitted_at), COALESCE(failed_at, submitted_at))) WHERE (((status = 'DEAD'::text) OR ((status = 'PENDING'::text) AND ((generation + redrive_count) > 0))) IS TRUE);
CREATE TRIGGER guards_floor AFTER INSERT OR UPDATE ON kept_store.jobs FOR EACH ROW WHEN (((new.is_ready = 1) OR (new.due_at IS NOT NULL))) EXECUTE FUNCTION kept_store.guard_floor();
ALTER TABLE kept_store.jobs DISABLE TRIGGER guards_floor;
CREATE TRIGGER jobs_added AFTER INSERT OR DELETE ON kept_store.jobs FOR EACH ROW EXECUTE FUNCTION kept_store.note_steps();
CREATE TRIGGER jobs_emptied AFTER TRUNCATE ON kept_store.jobs FOR EACH STATEMENT EXECUTE FUNCTION kept_store.note_steps();
CREATE TRIGGER jobs_moved AFTER UPDATE OF status ON kept_store.jobs FOR EACH ROW WHEN ((
        CASE
            WHEN (old.status = ANY (ARRAY['PENDING'::text, 'RUNNING'::text])) THEN 'LIVE'::text
            ELSE old.status
        END <>
        CASE
            WHEN (new.status = ANY (ARRAY['PENDING'::text, 'RUNNING'::text])) THEN 'LIVE'::text
            ELSE new.status
        END)) EXECUTE FUNCTION kept_store.note_steps();
ALTER TABLE ONLY kept_store.past_attempts
    ADD CONSTRAINT attempts_number_fkey FOREIGN KEY (number) REFERENCES kept_store.jobs(number) ON DELETE CASCADE;
ALTER TABLE ONLY kept_store.redrives
    ADD CONSTRAINT redrives_number_fkey FOREIGN KEY (number) REFERENCES kept_store.jobs(number) ON DELETE CASCADE;
