import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openSession, withSessions } from '../../../src/entries/host/sessions.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { sqliteStateMachine, type SqliteStateMachineOptions } from '../../../src/entries/state/node.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';

type Apply = SqliteStateMachineOptions<unknown>['apply'];

/** Runs a script, and returns the number of rows in the table `t`. */
const runScript: Apply = (db, command) => {
  db.exec(new TextDecoder().decode(command));
  return db.prepare('SELECT count(*) AS n FROM t').get()!['n'];
};

const CREATE = 'CREATE TABLE t (x UNIQUE)';

function newFile(): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-sqlite-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return join(directory, 'data.db');
}

function open(file = newFile(), apply = runScript) {
  const machine = sqliteStateMachine({ file, apply });
  onTestFinished(() => machine.close());
  async function run(...scripts: string[]) {
    const applied = await machine.appliedIndex();
    return machine.apply(scripts.map((script, at) => ({ index: applied + at + 1, data: Buffer.from(script) })));
  }
  const rows = () => machine.db.prepare('SELECT x FROM t').all().flatMap(Object.values);
  return { machine, file, run, rows, snapshot: () => machine.snapshot() as AsyncGenerator<Uint8Array> };
}

describe('a command', () => {
  it.each([
    ['a violated constraint', 'INSERT INTO t VALUES (1)', /UNIQUE/],
    ['a conflict that rolls back', 'INSERT OR ROLLBACK INTO t VALUES (1)', /UNIQUE/],
    ['invalid SQL', 'NONSENSE', /syntax/],
    [
      'a deferred constraint',
      'CREATE TABLE c (x REFERENCES t (x) DEFERRABLE INITIALLY DEFERRED); INSERT INTO c VALUES (9)',
      /FOREIGN/,
    ],
    ['COMMIT', 'COMMIT', /not authorized/],
    ['ROLLBACK', 'ROLLBACK', /not authorized/],
    ['ATTACH', "ATTACH ':memory:' AS other", /not authorized/],
    ['a temporary table', 'CREATE TABLE temp.other (x)', /not authorized/],
    ['a pragma for the connection', 'PRAGMA query_only = 1', /not authorized/],
    ['random()', 'INSERT INTO t VALUES (random())', /would differ/],
    ['the current time', "INSERT INTO t VALUES (datetime('now', '+1 day'))", /would differ/],
    ['a date function without a time', "INSERT INTO t VALUES (strftime('%s'))", /would differ/],
    ['the local time zone', "INSERT INTO t VALUES (datetime('2020-01-01', 'localtime'))", /would differ/],
    [
      'a default of the current time',
      'CREATE TABLE d (x DEFAULT CURRENT_TIMESTAMP); INSERT INTO d DEFAULT VALUES',
      /would differ/,
    ],
    [
      'a deletion that a full-text index lacks',
      "CREATE VIRTUAL TABLE f USING fts5(x, content=t); INSERT INTO f (f, rowid, x) VALUES ('delete', 1, 'word')",
      /malformed|corrupt/,
    ],
    ['a change of the stored results', 'DELETE FROM _quorate_results', /not authorized/],
  ])('with %s changes nothing, and leaves its batch intact', async (_, script, error) => {
    const { run, rows } = open();
    const results = await run(
      CREATE,
      'INSERT INTO t VALUES (1)',
      `INSERT INTO t VALUES (2); ${script}`,
      'INSERT INTO t VALUES (3)',
    );
    expect(results).toEqual([{ value: 0 }, { value: 1 }, { error: expect.stringMatching(error) }, { value: 2 }]);
    expect(rows()).toEqual([1, 3]);
  });

  it.each([
    'SAVEPOINT s; INSERT INTO t VALUES (1); ROLLBACK TO s; RELEASE s',
    'ALTER TABLE t RENAME x TO y; ALTER TABLE t ADD z; PRAGMA user_version = 2; ANALYZE',
    "CREATE VIRTUAL TABLE words USING fts5(text); INSERT INTO words VALUES ('tea'); SELECT * FROM words('tea')",
  ])('may run %s', async (script) => {
    expect(await open().run(CREATE, script)).toEqual([{ value: 0 }, { value: 0 }]);
  });

  it('may compute and index fixed dates', async () => {
    const { run, rows } = open();
    const values = "(date('2020-01-31', '+1 day')), (unixepoch('1970-01-02') / 7), (date(86400, 'unixepoch'))";
    await run(CREATE, 'CREATE INDEX days ON t (date(x))', `INSERT INTO t VALUES ${values}`);
    expect(new Set(rows())).toEqual(new Set(['2020-02-01', 12_342, '1970-01-02']));
  });

  it('may add a column to a strict table', async () => {
    const script = 'CREATE TABLE s (x INT) STRICT; ALTER TABLE s ADD COLUMN y INT CHECK (y > 0)';
    expect(await open().run(CREATE, script)).toEqual([{ value: 0 }, { value: 0 }]);
  });

  it('is refused if it prepares several statements, but may end with a comment', async () => {
    const { run } = open(newFile(), (db, command) => db.prepare(new TextDecoder().decode(command)).run().changes);
    expect(await run(`${CREATE}; -- é`, "INSERT INTO t VALUES ('é'); INSERT INTO t VALUES (2)")).toEqual([
      { value: expect.any(Number) as number },
      { error: expect.stringContaining('several statements') as string },
    ]);
  });

  it('does not see the last row id of an earlier command', async () => {
    const { run, rows } = open();
    await run(CREATE, 'INSERT INTO t VALUES (7)', 'INSERT INTO t VALUES (last_insert_rowid())');
    expect(rows().toSorted()).toEqual([0, 7]);
  });

  it('has its error stored as its result', async () => {
    const { machine, run } = open();
    const [result] = await run('NONSENSE');
    expect(machine.resultOf!(1, Buffer.from('NONSENSE'))).toEqual(result);
  });

  it('cannot write after it has caught a conflict that rolled it back', async () => {
    const { run, rows } = open(newFile(), (db, command) => {
      try {
        return runScript(db, command);
      } catch {
        return db.exec('INSERT INTO t VALUES (2)');
      }
    });
    await run(CREATE, 'INSERT INTO t VALUES (1)', 'INSERT OR ROLLBACK INTO t VALUES (1)');
    expect(rows()).toEqual([1]);
  });

  it('fails the state machine if a system call in `apply` fails', async () => {
    const file = newFile();
    const { run } = open(file, () => readFileSync(`${file}-missing`));
    await expect(run('')).rejects.toMatchObject({ code: 'state-machine' });
  });

  it('is rolled back if `apply` is async', async () => {
    const { run, rows } = open(newFile(), async (db, command) => runScript(db, command));
    expect(await run(CREATE)).toEqual([{ error: 'apply must not be async' }]);
    expect(rows).toThrow(/no such table/);
  });

  it('fails the state machine, and is not recorded, if the disk is full', async () => {
    const { machine, run } = open(newFile(), () => {
      throw new Error('wrapped', { cause: Object.assign(new Error('database or disk is full'), { errcode: 13 }) });
    });
    await expect(run('')).rejects.toMatchObject({ code: 'state-machine' });
    expect(machine.appliedIndex()).toBe(0);
  });

  it('fails the state machine if another connection has locked the file', async () => {
    const { file, run } = open();
    using other = new DatabaseSync(file);
    other.exec('BEGIN IMMEDIATE');
    await expect(run(CREATE)).rejects.toThrow(/locked/);
  });
});

describe('a snapshot', () => {
  const LARGE = 'CREATE TABLE large AS SELECT zeroblob(3000000)';

  it('is consistent although commands and checkpoints run while it is read', async () => {
    const [source, target] = [open(), open()];
    await source.run(CREATE, LARGE, 'INSERT INTO t VALUES (1)');
    const chunks = [];
    for await (const chunk of source.snapshot()) {
      chunks.push(chunk);
      await source.run(
        'DROP TABLE large',
        'UPDATE t SET x = x + 1',
        "CREATE TABLE large AS SELECT printf('%.3000000c', x) FROM t",
      );
      using other = new DatabaseSync(source.file);
      other.exec('PRAGMA wal_checkpoint');
    }
    await target.machine.restore(Readable.from(chunks));
    expect(target.rows()).toEqual([1]);
    expect(target.machine.db.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' });
  });

  it('keeps prepared queries valid when it is restored, and leaves no temporary files', async () => {
    const [source, target] = [open(), open()];
    await source.run(CREATE, 'INSERT INTO t VALUES (1)');
    await target.run(CREATE);
    const query = target.machine.db.prepare('SELECT x FROM t');
    await target.machine.restore(source.snapshot());
    await target.run('INSERT INTO t VALUES (2)');
    expect(query.all()).toEqual([{ x: 1 }, { x: 2 }]);
    await target.machine.close();
    expect(readdirSync(dirname(target.file))).toEqual(['data.db']);
  });

  it('is refused, and changes nothing, if it is not a database', async () => {
    const { machine, run, rows } = open();
    await run(CREATE, 'INSERT INTO t VALUES (1)');
    await expect(machine.restore(Readable.from([Buffer.alloc(5000, 1)]))).rejects.toThrow(
      /not written by sqliteStateMachine/,
    );
    expect(rows()).toEqual([1]);
  });

  it('is refused, and changes nothing, if it is a database from elsewhere', async () => {
    const [{ machine, run, rows }, foreign] = [open(), newFile()];
    await run(CREATE, 'INSERT INTO t VALUES (1)');
    using other = new DatabaseSync(foreign);
    other.exec(CREATE);
    await expect(machine.restore(Readable.from([readFileSync(foreign)]))).rejects.toThrow(/not written by/);
    expect(rows()).toEqual([1]);
  });

  it('fails if an unfinished query keeps commands out of the file', async () => {
    const { file, run, snapshot } = open();
    await run(CREATE);
    using reader = new DatabaseSync(file, { readOnly: true });
    reader.exec('BEGIN; SELECT x FROM t');
    await run('INSERT INTO t VALUES (1)');
    await expect(snapshot().next()).rejects.toThrow(/unfinished query/);
  });

  it('has the commands that followed an earlier snapshot', async () => {
    const [source, target] = [open(), open()];
    await source.run(CREATE);
    await Array.fromAsync(source.snapshot());
    await source.run('INSERT INTO t VALUES (1)');
    await target.machine.restore(source.snapshot());
    expect(target.rows()).toEqual([1]);
  });

  it('fails if the database closes while a chunk is read', async () => {
    const { machine, run, snapshot } = open();
    await run(CREATE, LARGE);
    const chunks = snapshot();
    await chunks.next();
    await expect(Promise.all([chunks.next(), machine.close()])).rejects.toMatchObject({ code: 'closed' });
  });

  it('leaves the old database whole after a crash during its restore', async () => {
    const [source, target, crashed] = [open(), open(), newFile()];
    await source.run(CREATE, LARGE);
    await target.run(CREATE, 'INSERT INTO t VALUES (1)');
    async function* interrupted(): AsyncGenerator<Uint8Array> {
      for await (const chunk of source.snapshot()) {
        yield chunk;
        cpSync(dirname(target.file), dirname(crashed), { recursive: true });
        throw new Error('crash');
      }
    }
    await expect(target.machine.restore(interrupted())).rejects.toThrow('crash');
    expect(open(crashed).rows()).toEqual([1]);
    expect(readdirSync(dirname(crashed))).not.toContain('data.db-restore');
  });
});

describe('the database', () => {
  it("stops the node if it has another cluster's command at an index of the journal", async () => {
    const [own, foreign] = [newFile(), newFile()];
    const start = async (file: string, journalOf: string) => {
      const journal = await openFileJournal({ directory: `${journalOf}.log`, cluster: 'test', node: 'a' });
      const { machine: stateMachine } = open(file);
      const transport = new MemoryNetwork().transport('a');
      const node = await RaftNode.open({ transport, journal, stateMachine, members: ['a'] });
      const failed = new Promise((resolve) => node.on('failed', resolve));
      const close = () => node.close().then(() => Promise.all([stateMachine.close(), journal.close()]));
      return { node, failed, close };
    };
    for (const [file, value] of [
      [own, 1],
      [foreign, 2],
    ] as const) {
      const { node, close } = await start(file, file);
      await node.propose(Buffer.from(`${CREATE}; INSERT INTO t VALUES (${value})`));
      await close();
    }
    const { node, failed, close } = await start(foreign, own);
    const result = await node.ready().then(
      () => 'ready',
      () => failed,
    );
    await close();
    expect(result).toMatchObject({ cause: { code: 'journal-mismatch' } });
  });

  it('shows a new command to a query while another query is being iterated', async () => {
    const { machine, run, rows } = open();
    await run(CREATE, 'INSERT INTO t VALUES (1), (2)');
    const { db } = machine;
    const iterators = [db.prepare('SELECT x FROM t').iterate(), db.createTagStore().iterate`SELECT x FROM t`];
    expect(iterators.map((iterator): unknown => iterator.next().value)).toEqual([{ x: 1 }, { x: 1 }]);
    await run('INSERT INTO t VALUES (3)');
    expect(rows()).toEqual([1, 2, 3]);
  });

  it.each(['BEGIN', 'SAVEPOINT s'])('refuses %s on the connection that queries share', (sql) => {
    expect(() => open().machine.db.exec(sql)).toThrow('not authorized');
  });

  it('is named, with the remedy, if it is damaged', () => {
    const file = newFile();
    writeFileSync(file, Buffer.alloc(9000, 7));
    expect(() => open(file)).toThrow(/data\.db failed on this server.*delete it/);
  });

  it('deletes the results that a snapshot covers', async () => {
    const { machine, run } = open();
    await run(CREATE, '', '');
    machine.discardResults!(2);
    await run('');
    expect(machine.db.prepare('SELECT log_index FROM _quorate_results').all().flatMap(Object.values)).toEqual([3, 4]);
  });

  it('moves a large WAL into the file without a snapshot', async () => {
    const { run, file } = open();
    await run(CREATE, 'CREATE TABLE large AS SELECT zeroblob(40000000)');
    await expect.poll(() => statSync(file).size, { timeout: 20_000 }).toBeGreaterThan(40_000_000);
  });

  it('is empty after `clear`', async () => {
    const { machine, run } = open();
    await run(CREATE);
    await machine.clear!();
    expect(machine.appliedIndex()).toBe(0);
    expect(await run(CREATE)).toEqual([{ value: 0 }]);
  });

  it('keeps its applied index if results are discarded up to it', async () => {
    const { machine, run } = open();
    machine.discardResults!(1);
    await run(CREATE);
    expect(machine.appliedIndex()).toBe(1);
  });

  it('keeps new results at indexes that were discarded before `clear`', async () => {
    const { machine, run } = open();
    await run(CREATE);
    machine.discardResults!(1);
    await machine.clear!();
    await run(CREATE, '');
    expect(machine.resultOf!(1, Buffer.from(CREATE))).toEqual({ value: 0 });
  });

  it('raises its applied index in `restoredFromBackup`', async () => {
    const { machine } = open();
    await machine.restoredFromBackup!(100);
    expect(machine.appliedIndex()).toBe(100);
  });

  it('finishes a running write before it closes', async () => {
    const { machine } = open();
    const cleared = machine.clear!();
    await Promise.resolve();
    await expect(Promise.all([cleared, machine.close()])).resolves.toEqual([undefined, undefined]);
  });

  it('cannot be changed through `db`', () => {
    expect(() => open().machine.db.exec(CREATE)).toThrow(/readonly/);
  });

  it('is refused if it has tables from elsewhere', () => {
    const file = newFile();
    using other = new DatabaseSync(file);
    other.exec(CREATE);
    expect(() => open(file)).toThrow(/load existing data through commands/);
  });
});

describe.each([RaftNode, MultiPaxosNode, ZabNode])('on a $name', (Node) => {
  async function start(file: string) {
    const directory = join(dirname(file), 'journal');
    const journal = await openFileJournal({ directory, cluster: 'sql', node: 'a' });
    const { machine } = open(file);
    const transport = new MemoryNetwork().transport('a');
    const options = { transport, journal, stateMachine: withSessions(machine), members: { a: null } };
    const node = await (Node as typeof RaftNode).open(options);
    await node.ready();
    const close = () => node.close().then(() => Promise.all([machine.close(), journal.close()]));
    return { node, close };
  }

  it.each(['kept', 'deleted'])('answers a retry with the original result if the database is %s', async (database) => {
    const file = newFile();
    let member = await start(file);
    let restarts = 0;
    const session = await openSession({
      async propose(command: Uint8Array) {
        for (; restarts > 0; restarts--) {
          await member.node.propose(command);
          await member.close();
          if (database === 'deleted') rmSync(file);
          member = await start(file);
        }
        return member.node.propose(command);
      },
    });
    await session.propose(Buffer.from(CREATE));
    await member.node.snapshot();
    restarts = 2;
    expect(await session.propose(Buffer.from('INSERT INTO t VALUES (1)'))).toEqual({ value: 1 });
    await session.close();
    await member.close();
  });
});
