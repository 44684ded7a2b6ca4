BEGIN TRANSACTION;
CREATE TABLE counts (
    status TEXT NOT NULL,
    tenant TEXT NOT NULL,
    type TEXT NOT NULL,
    band TEXT NOT NULL,
    jobs BIGINT NOT NULL,
    PRIMARY KEY (status, tenant, type, band)
) WITHOUT ROWID;
INSERT INTO "counts" VALUES('CANCELLED','','','',2);
INSERT INTO "counts" VALUES('DEAD','','','',3);
INSERT INTO "counts" VALUES('LIVE','','','',12);
INSERT INTO "counts" VALUES('LIVE','acme','ready','L',1);
INSERT INTO "counts" VALUES('LIVE','default','backs-off','N',1);
INSERT INTO "counts" VALUES('LIVE','default','delayed','N',1);
INSERT INTO "counts" VALUES('LIVE','default','paused','N',1);
INSERT INTO "counts" VALUES('LIVE','default','redriven-twice','N',1);
INSERT INTO "counts" VALUES('LIVE','default','released','N',1);
INSERT INTO "counts" VALUES('LIVE','default','released-again','N',1);
INSERT INTO "counts" VALUES('LIVE','default','released-late','N',1);
INSERT INTO "counts" VALUES('LIVE','default','released-late-runs-again','N',1);
INSERT INTO "counts" VALUES('LIVE','default','running','N',1);
INSERT INTO "counts" VALUES('LIVE','default','runs-again','N',1);
INSERT INTO "counts" VALUES('LIVE','default','waits','N',1);
INSERT INTO "counts" VALUES('SUCCEEDED','','','',1);
CREATE TABLE jobs (
        number INTEGER PRIMARY KEY AUTOINCREMENT,
        type TEXT NOT NULL,
        priority BIGINT NOT NULL,
        tenant TEXT NOT NULL,
        cost BIGINT NOT NULL,
        submitted_at BIGINT NOT NULL,
        run_at BIGINT NOT NULL,
        status TEXT NOT NULL,
        attempts BIGINT NOT NULL,
        generation BIGINT NOT NULL,
        redrive_count BIGINT NOT NULL,
        worker_id TEXT,
        started_at BIGINT,
        lease_until BIGINT,
        ended_at BIGINT,
        outcome TEXT,
        finished_at BIGINT,
        failed_at BIGINT,
        dead_reason TEXT,
        pending_since BIGINT NOT NULL,
        rest_millis BIGINT,
        deadline BIGINT,
        request_key TEXT,
        content_hash TEXT,
        is_ready SMALLINT NOT NULL,
        band TEXT,
        is_retry SMALLINT NOT NULL,
        rank0 BIGINT NOT NULL,
        rank1 BIGINT NOT NULL,
        rank2 BIGINT NOT NULL,
        due_at BIGINT,
        finish_order BIGINT,
        -- What may be long comes last, so that a look at the rest need not read past it.
        last_error TEXT,
        payload TEXT NOT NULL,
        checkpoint TEXT,
        result TEXT
    , traceback TEXT, lease_policy TEXT);
INSERT INTO "jobs" VALUES(2,'succeeded',3,'acme',7,40,70,'SUCCEEDED',2,2,0,'worker-succeeded',80,180,80,'succeeded',80,NULL,NULL,60,10,NULL,NULL,NULL,0,'H',1,1,-3,70,NULL,2,'no route','Grüße, ''quoted'' \ ✉',NULL,'sent',NULL,NULL);
INSERT INTO "jobs" VALUES(3,'cancelled',0,'default',1,80,80,'CANCELLED',0,0,0,NULL,NULL,NULL,NULL,NULL,80,NULL,NULL,80,NULL,NULL,NULL,NULL,0,'N',0,1,0,80,NULL,3,NULL,'',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(4,'ready',-1,'acme',2,80,80,'PENDING',0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,80,NULL,NULL,'order-1','327e88a6bb4235cdf36ebb0ff25ab435aa09bbb4c2dded7954ccfb38c7da6bc9',1,'L',0,1,1,80,NULL,NULL,NULL,'Grüße',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(5,'delayed',0,'default',1,80,10000,'PENDING',0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,80,NULL,90000,'order-2','b6235b54bd58530415dfd19c92d7e05bc0879d02820603132e3969ef69f9cd26',0,NULL,0,0,0,0,10000,NULL,NULL,'',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(6,'paused',0,'default',1,80,80,'PENDING',0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,80,NULL,NULL,NULL,NULL,1,'N',0,1,0,80,NULL,NULL,NULL,'',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(7,'released',0,'default',1,80,80,'PENDING',0,1,0,'worker-released',100,200,100,'released',NULL,NULL,NULL,80,NULL,NULL,NULL,NULL,1,'N',0,1,0,80,NULL,NULL,NULL,'',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(8,'missed',0,'default',1,100,100,'DEAD',0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,105,'deadline',100,NULL,105,NULL,NULL,0,'N',0,1,0,100,NULL,NULL,NULL,'',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(9,'permanent',0,'default',1,100,100,'DEAD',1,1,0,'worker-permanent',120,220,120,'failed',NULL,120,'permanent',100,NULL,NULL,NULL,NULL,0,'N',0,1,0,100,NULL,NULL,'no such mailbox','',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(10,'exhausted',0,'default',1,120,170,'DEAD',2,3,0,'worker-exhausted',180,185,185,'expired',NULL,185,'attempts_exhausted',160,10,NULL,NULL,NULL,0,'N',1,1,0,170,NULL,NULL,'lease expired','',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(11,'waits',0,'default',1,185,510,'PENDING',0,3,1,NULL,245,250,250,'expired',NULL,NULL,NULL,510,NULL,NULL,NULL,NULL,1,'N',0,1,0,510,NULL,NULL,'lease expired','',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(12,'runs-again',0,'default',1,250,513,'PENDING',0,3,1,NULL,310,315,315,'expired',NULL,NULL,NULL,510,NULL,NULL,NULL,NULL,1,'N',0,1,0,513,NULL,NULL,'lease expired','',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(13,'redriven-cancelled',0,'default',1,315,510,'CANCELLED',0,3,1,NULL,375,380,380,'expired',510,NULL,NULL,510,NULL,NULL,NULL,NULL,0,'N',0,1,0,510,NULL,4,'lease expired','',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(14,'redriven-twice',0,'default',1,380,538,'PENDING',0,3,2,NULL,440,445,445,'expired',NULL,NULL,NULL,538,NULL,90538,NULL,NULL,1,'N',0,1,0,538,90538,NULL,'lease expired','',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(15,'released-again',0,'default',1,445,511,'PENDING',0,4,1,'worker-released-again',531,631,531,'released',NULL,NULL,NULL,511,NULL,NULL,NULL,NULL,1,'N',0,1,0,511,NULL,NULL,'lease expired','',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(16,'released-late',0,'default',1,538,569,'PENDING',0,1,1,NULL,558,658,568,'released',NULL,NULL,NULL,569,NULL,90569,NULL,NULL,1,'N',0,1,0,569,90569,NULL,NULL,'',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(17,'released-late-runs-again',0,'default',1,569,600,'PENDING',0,1,1,NULL,589,689,599,'released',NULL,NULL,NULL,600,NULL,90600,NULL,NULL,1,'N',0,1,0,600,90600,NULL,NULL,'',NULL,NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(18,'running',0,'default',1,600,600,'RUNNING',1,1,0,'worker-running',620,10620,NULL,NULL,NULL,NULL,NULL,600,NULL,NULL,NULL,NULL,0,'N',0,1,0,600,10620,NULL,NULL,'','half done',NULL,NULL,NULL);
INSERT INTO "jobs" VALUES(19,'backs-off',0,'default',1,620,650,'PENDING',1,1,0,'worker-backs-off',640,740,640,'failed',NULL,NULL,NULL,640,10,NULL,NULL,NULL,0,'N',0,1,0,620,650,NULL,'busy','',NULL,NULL,NULL,NULL);
CREATE TABLE "past_attempts" (
        number BIGINT NOT NULL REFERENCES jobs ON DELETE CASCADE,
        generation BIGINT NOT NULL,
        attempt BIGINT NOT NULL,
        worker_id TEXT NOT NULL,
        started_at BIGINT NOT NULL,
        ended_at BIGINT NOT NULL,
        outcome TEXT NOT NULL,
        error TEXT,
        era BIGINT NOT NULL,
        PRIMARY KEY (number, generation)
    ) WITHOUT ROWID;
INSERT INTO "past_attempts" VALUES(2,1,1,'worker-succeeded',60,60,'failed','no route',0);
INSERT INTO "past_attempts" VALUES(10,1,1,'worker-exhausted',140,140,'released',NULL,0);
INSERT INTO "past_attempts" VALUES(10,2,1,'worker-exhausted',160,160,'failed','down',0);
INSERT INTO "past_attempts" VALUES(11,1,1,'worker-waits',205,205,'released',NULL,0);
INSERT INTO "past_attempts" VALUES(11,2,1,'worker-waits',225,225,'failed','down',0);
INSERT INTO "past_attempts" VALUES(11,3,2,'worker-waits',245,250,'expired','lease expired',0);
INSERT INTO "past_attempts" VALUES(12,1,1,'worker-runs-again',270,270,'released',NULL,0);
INSERT INTO "past_attempts" VALUES(12,2,1,'worker-runs-again',290,290,'failed','down',0);
INSERT INTO "past_attempts" VALUES(12,3,2,'worker-runs-again',310,315,'expired','lease expired',0);
INSERT INTO "past_attempts" VALUES(13,1,1,'worker-redriven-cancelled',335,335,'released',NULL,0);
INSERT INTO "past_attempts" VALUES(13,2,1,'worker-redriven-cancelled',355,355,'failed','down',0);
INSERT INTO "past_attempts" VALUES(13,3,2,'worker-redriven-cancelled',375,380,'expired','lease expired',0);
INSERT INTO "past_attempts" VALUES(14,1,1,'worker-redriven-twice',400,400,'released',NULL,0);
INSERT INTO "past_attempts" VALUES(14,2,1,'worker-redriven-twice',420,420,'failed','down',0);
INSERT INTO "past_attempts" VALUES(14,3,2,'worker-redriven-twice',440,445,'expired','lease expired',0);
INSERT INTO "past_attempts" VALUES(15,1,1,'worker-released-again',465,465,'released',NULL,0);
INSERT INTO "past_attempts" VALUES(15,2,1,'worker-released-again',485,485,'failed','down',0);
INSERT INTO "past_attempts" VALUES(15,3,2,'worker-released-again',505,510,'expired','lease expired',0);
INSERT INTO "past_attempts" VALUES(16,1,1,'worker-released-late',558,568,'released',NULL,0);
INSERT INTO "past_attempts" VALUES(17,1,1,'worker-released-late-runs-again',589,599,'released',NULL,0);
CREATE TABLE paused (type TEXT PRIMARY KEY) WITHOUT ROWID;
INSERT INTO "paused" VALUES('paused');
CREATE TABLE redrives (
        number BIGINT NOT NULL REFERENCES jobs ON DELETE CASCADE,
        redrive_generation BIGINT NOT NULL,
        at BIGINT NOT NULL,
        run_at BIGINT NOT NULL,
        actor TEXT,
        note TEXT,
        has_new_payload SMALLINT NOT NULL,
        deadline BIGINT,
        batch BIGINT,
        PRIMARY KEY (number, redrive_generation)
    ) WITHOUT ROWID;
INSERT INTO "redrives" VALUES(11,1,510,510,'operator','both',0,NULL,1);
INSERT INTO "redrives" VALUES(12,1,510,513,'operator','both',0,NULL,1);
INSERT INTO "redrives" VALUES(13,1,510,510,NULL,NULL,0,NULL,NULL);
INSERT INTO "redrives" VALUES(14,1,532,532,'operator','it''s up again',0,537,NULL);
INSERT INTO "redrives" VALUES(14,2,538,538,'operator','it''s up again',0,90538,NULL);
INSERT INTO "redrives" VALUES(15,1,511,511,'operator','it''s up again',0,NULL,NULL);
INSERT INTO "redrives" VALUES(16,1,569,569,'operator','it''s up again',0,90569,NULL);
INSERT INTO "redrives" VALUES(17,1,600,600,'operator','it''s up again',0,90600,NULL);
CREATE TABLE totals (
        succeeded BIGINT NOT NULL,
        failed BIGINT NOT NULL,
        expired BIGINT NOT NULL,
        released BIGINT NOT NULL,
        redrives BIGINT NOT NULL,
        last_batch BIGINT NOT NULL,
        rules TEXT NOT NULL DEFAULT '{}', last_leases TEXT NOT NULL DEFAULT '[]');
INSERT INTO "totals" VALUES(1,1,0,0,0,1,'{"base_backoff_millis": 10, "max_attempts": 2, "max_backoff_millis": 100, "max_queued": 100, "order": "strict"}','[]');
CREATE INDEX jobs_in_line ON jobs (rank0, rank1, rank2, number) WHERE is_ready = 1;
CREATE INDEX jobs_due ON jobs (due_at, number) WHERE due_at IS NOT NULL;
CREATE INDEX jobs_finished ON jobs (finish_order) WHERE finish_order IS NOT NULL;
CREATE UNIQUE INDEX jobs_by_key ON jobs (tenant, request_key) WHERE request_key IS NOT NULL;
CREATE INDEX jobs_set_back ON jobs ((max(submitted_at, pending_since, coalesce(started_at, submitted_at), coalesce(ended_at, submitted_at), coalesce(failed_at, submitted_at)))) WHERE (status = 'DEAD' OR (status = 'PENDING' AND generation + redrive_count > 0)) IS TRUE;
CREATE INDEX jobs_by_status ON jobs (status, number);
CREATE TRIGGER jobs_added AFTER INSERT ON jobs BEGIN 
        INSERT INTO counts VALUES (CASE WHEN NEW.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE NEW.status END, '', '', '', 1) ON CONFLICT DO UPDATE SET jobs = jobs + 1;
        INSERT INTO counts SELECT 'LIVE', NEW.tenant, NEW.type, CASE WHEN NEW.priority > 0 THEN 'H' WHEN NEW.priority = 0 THEN 'N' ELSE 'L' END, 1 WHERE CASE WHEN NEW.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE NEW.status END = 'LIVE' ON CONFLICT DO UPDATE SET jobs = jobs + 1;
     END;
CREATE TRIGGER jobs_changed AFTER UPDATE OF status ON jobs WHEN CASE WHEN OLD.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE OLD.status END <> CASE WHEN NEW.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE NEW.status END
    BEGIN 
        INSERT INTO counts VALUES (CASE WHEN OLD.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE OLD.status END, '', '', '', 1) ON CONFLICT DO UPDATE SET jobs = jobs - 1;
        INSERT INTO counts SELECT 'LIVE', OLD.tenant, OLD.type, CASE WHEN OLD.priority > 0 THEN 'H' WHEN OLD.priority = 0 THEN 'N' ELSE 'L' END, 1 WHERE CASE WHEN OLD.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE OLD.status END = 'LIVE' ON CONFLICT DO UPDATE SET jobs = jobs - 1;
     DELETE FROM counts WHERE (status, tenant, type, band) = ('LIVE', OLD.tenant, OLD.type, CASE WHEN OLD.priority > 0 THEN 'H' WHEN OLD.priority = 0 THEN 'N' ELSE 'L' END) AND jobs = 0; 
        INSERT INTO counts VALUES (CASE WHEN NEW.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE NEW.status END, '', '', '', 1) ON CONFLICT DO UPDATE SET jobs = jobs + 1;
        INSERT INTO counts SELECT 'LIVE', NEW.tenant, NEW.type, CASE WHEN NEW.priority > 0 THEN 'H' WHEN NEW.priority = 0 THEN 'N' ELSE 'L' END, 1 WHERE CASE WHEN NEW.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE NEW.status END = 'LIVE' ON CONFLICT DO UPDATE SET jobs = jobs + 1;
     END;
CREATE TRIGGER jobs_dropped AFTER DELETE ON jobs BEGIN 
        INSERT INTO counts VALUES (CASE WHEN OLD.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE OLD.status END, '', '', '', 1) ON CONFLICT DO UPDATE SET jobs = jobs - 1;
        INSERT INTO counts SELECT 'LIVE', OLD.tenant, OLD.type, CASE WHEN OLD.priority > 0 THEN 'H' WHEN OLD.priority = 0 THEN 'N' ELSE 'L' END, 1 WHERE CASE WHEN OLD.status IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE OLD.status END = 'LIVE' ON CONFLICT DO UPDATE SET jobs = jobs - 1;
     DELETE FROM counts WHERE (status, tenant, type, band) = ('LIVE', OLD.tenant, OLD.type, CASE WHEN OLD.priority > 0 THEN 'H' WHEN OLD.priority = 0 THEN 'N' ELSE 'L' END) AND jobs = 0; END;
CREATE INDEX attempts_in_vain ON past_attempts (outcome);
CREATE INDEX jobs_in_vain ON jobs (outcome) WHERE outcome <> 'succeeded' AND worker_id IS NOT NULL;
CREATE INDEX jobs_by_age ON jobs (tenant, (CASE WHEN priority > 0 THEN 1 WHEN priority = 0 THEN 0 ELSE -1 END), (max(run_at, pending_since))) WHERE is_ready = 1;
CREATE INDEX jobs_by_type ON jobs (type, rank0, rank1, rank2, number) WHERE is_ready = 1;
CREATE INDEX jobs_free ON jobs (request_key, finish_order)
            WHERE finish_order IS NOT NULL AND request_key IS NULL
            ;
CREATE INDEX jobs_bound ON jobs (submitted_at)
            WHERE finish_order IS NOT NULL AND request_key IS NOT NULL
            ;
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('jobs',19);
COMMIT;
PRAGMA application_id = 1785684587;
PRAGMA user_version = 10;
