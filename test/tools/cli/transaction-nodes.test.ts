import { hostname } from 'node:os';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { CommitNode, CommitOperator } from '../../../src/entries/transaction/commit.ts';
import { openTcpTransport, type TcpTransport } from '../../../src/entries/transport/tcp.ts';
import { MAX_SHOWN } from '../../../src/services/transaction/commit/operator.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';

let transport: TcpTransport;
let bank: CommitNode;
let at: readonly string[];
const calls: string[] = [];

const listen = (id: string): Promise<TcpTransport> =>
  openTcpTransport({ id, cluster: 'orders', listen: { host: '127.0.0.1', port: 0 } });

/** A node with transactions in doubt, whose coordinator is gone. */
async function openInDoubt(on: TcpTransport, decisions: string[], count = 2): Promise<CommitNode> {
  const journal = new MemoryJournal();
  const prepared = { type: 'prepared', attempt: 1, coordinator: 'shop', participants: [on.id, 'shop'] };
  const records = Array.from({ length: count }, (_, i) => `order-${i + 1}`).map((transaction) => ({
    ...{ group: 'two-phase-commit', index: 0 },
    data: messagePackCodec().encode({ ...prepared, transaction }),
  }));
  await journal.append(records);
  const participant = {
    prepare: () => 'yes' as const,
    commit: (transaction: string) => void decisions.push(`commit ${transaction}`),
    abort: (transaction: string) => void decisions.push(`abort ${transaction}`),
  };
  return CommitNode.open({ transport: on, journal, participant });
}

beforeAll(async () => {
  transport = await listen('bank');
  at = ['--cluster', 'orders', '--node', `bank=${transport.address!}`];
  bank = await openInDoubt(transport, calls);
});
afterAll(async () => {
  await bank.close();
  await transport.close();
});

async function quorate(...args: readonly string[]): Promise<{ code: number; out: string; error: string }> {
  let [out, error] = ['', ''];
  const streams = { out: (text: string) => void (out += text), error: (text: string) => void (error += text) };
  return { code: await runCommand(['transactions', ...args], streams), out, error };
}

it('lists in-doubt transactions, aborts one manually, and records the operator and reason', async () => {
  const { code, out } = await quorate(...at);
  expect({ code, lines: out.split('\n').map((line) => line.split(/ {2,}/)) }).toEqual({
    code: 0,
    lines: [
      ['transaction', 'node', 'role', 'waits for'],
      ['order-1', 'bank', 'participant', 'shop'],
      ['order-2', 'bank', 'participant', 'shop'],
      [''],
    ],
  });
  const ended = await quorate('abort', 'order-1', ...at, '--reason', 'the disk of the shop is lost');
  expect(ended).toEqual({ code: 0, out: 'order-1 is aborted by hand at bank\n', error: '' });
  expect(calls).toEqual(['abort order-1']);
  const after = await quorate(...at);
  expect(after.out).toMatch(
    new RegExp(`order-1 +bank +aborted +not known .*@${hostname()}: the disk of the shop is lost`),
  );
  const lines = (await quorate(...at, '--json')).out.trim().split('\n');
  expect(lines.map((line) => JSON.parse(line) as unknown)).toContainEqual(
    expect.objectContaining({ type: 'settlement', node: 'bank', transaction: 'order-1', settled: 'aborted' }),
  );
});

it('commits a transaction manually on every node where it is in doubt', async () => {
  const decisions: string[] = [];
  await using a = await listen('a');
  await using b = await listen('b');
  await using _first = await openInDoubt(a, decisions);
  await using _second = await openInDoubt(b, decisions);
  const nodes = ['--cluster', 'orders', '--node', `a=${a.address!}`, '--node', `b=${b.address!}`];
  await quorate('commit', 'order-1', ...nodes, '--reason', 'test');
  expect(decisions).toEqual(['commit order-1', 'commit order-1']);
});

it.each([
  ['the real decision has arrived at one', 'not-in-doubt', 'order-1'],
  ['one does not answer', 'timeout', 'order-1'],
  ['one does not answer whose report was too long to list it', 'timeout', 'unlisted'],
] as const)('`transactions abort` skips the remaining nodes and exits with 1 when %s', async (why, failure, id) => {
  const inDoubt = Array.from({ length: MAX_SHOWN }, (_, i) => `order-${i}`);
  const report = vi.spyOn(CommitOperator.prototype, 'report').mockResolvedValue({ inDoubt } as never);
  const settle = vi.spyOn(CommitOperator.prototype, 'settle').mockResolvedValue(undefined);
  onTestFinished(() => [report, settle].forEach((spy) => spy.mockRestore()));
  settle.mockResolvedValueOnce(undefined).mockRejectedValueOnce(new QuorateError(failure, why));
  const nodes = ['a', 'b', 'c'].flatMap((node) => ['--node', `${node}=${transport.address!}`]);
  const { code, out, error } = await quorate('abort', id, '--cluster', 'orders', ...nodes, '--reason', 'test');
  expect(settle.mock.calls.map(([node]) => node)).toEqual(['a', 'b']);
  expect({ code, out }).toEqual({ code: 1, out: `${id} is aborted by hand at a\n` });
  expect(error).toContain(why);
});

it('`quorate transactions` exits with 1 when a node does not return its report', async () => {
  await using other = await listen('other');
  await using _noNode = new CommitOperator(other);
  const { code, out } = await quorate(...at, '--node', `other=${other.address!}`);
  expect(out).toContain('other does not answer');
  expect(code).toBe(1);
});

it('refuses to manually commit a transaction that is not in doubt', async () => {
  const { code, error } = await quorate('commit', 'order-3', ...at, '--reason', 'test');
  expect({ code, error }).toEqual({
    code: 1,
    error: expect.stringContaining('order-3 is not in doubt at bank') as string,
  });
});

it.each([
  [['--node', 'a=b:1'], '--node needs --cluster'],
  [['--node', 'a', '--cluster', 'x'], '--node must be ID=HOST:PORT'],
  [['--cluster', 'x', '--database', 'sqlite:x'], '--cluster works only with --member or --node'],
  [['--node', 'a=b:1', '--cluster', 'x', '--database', 'sqlite:x'], '--node cannot be combined with --database'],
  [['abort', 't1', '--node', 'a=b:1', '--cluster', 'x'], 'needs --reason'],
  [['retry', 't1', '--node', 'a=b:1', '--cluster', 'x'], 'takes commit, abort or nothing with --node'],
  [['commit', 't1', '--database', 'sqlite:x'], 'commit needs --node'],
])('`quorate transactions` exits with 2 and an explanation for the arguments %j', async (args, why) => {
  const { code, error } = await quorate(...args);
  expect({ code, error }).toEqual({ code: 2, error: expect.stringContaining(why) as string });
});

it('shows stuck transactions, and manual settlements that contradict the real decision', async () => {
  const stuck = [{ transaction: 't1', decision: 'committed', attempts: 3, reason: 'full' }];
  const settlements = [{ transaction: 't2', settled: 'aborted', decided: 'committed', at: 0, reason: 'ann' }];
  const report = vi
    .spyOn(CommitOperator.prototype, 'report')
    .mockResolvedValue({ waiting: [], stuck, settlements } as never);
  onTestFinished(() => report.mockRestore());
  expect((await quorate(...at)).out).toMatch(/t1 +bank +committed +3 +full.*t2 +bank +aborted +committed/s);
  expect((await quorate(...at, '--json')).out).toContain(JSON.stringify({ type: 'stuck', node: 'bank', ...stuck[0] }));
});

it('reports an unresponsive node in the JSON list and in the error from `abort`', async () => {
  const report = vi.spyOn(CommitOperator.prototype, 'report').mockRejectedValue(new Error('away'));
  onTestFinished(() => report.mockRestore());
  expect(JSON.parse((await quorate(...at, '--json')).out)).toEqual({ type: 'silent', node: 'bank', reason: 'away' });
  expect((await quorate('abort', 't1', ...at, '--reason', 'test')).error).toContain('bank did not answer');
});

it("`transactions commit` works on an in-doubt transaction that a node's truncated report omits", async () => {
  const decisions: string[] = [];
  await using a = await listen('a');
  await using node = await openInDoubt(a, decisions, 501);
  const last = node.status().inDoubt.at(-1)!;
  const args = [...at, '--node', `a=${a.address!}`, '--reason', 'test'];
  expect((await quorate('commit', last, ...args)).code).toBe(0);
  expect((await quorate('commit', 'unknown', ...args)).error).toMatch(/not in doubt at (a, bank|bank, a)/);
  expect(decisions).toEqual([`commit ${last}`]);
});

it.each([
  [[], 'other does not answer'],
  [['--json'], '{"type":"silent","node":"other"'],
])('reports an unresponsive node after settling a transaction, with flags %j', async (flags, text) => {
  await using a = await listen('a');
  await using _node = await openInDoubt(a, []);
  await using other = await listen('other');
  await using _noNode = new CommitOperator(other);
  const nodes = ['--cluster', 'orders', '--node', `a=${a.address!}`, '--node', `other=${other.address!}`];
  const { code, out } = await quorate('abort', 'order-1', ...nodes, '--reason', 'test', ...flags);
  expect(out).toContain(text);
  expect(code).toBe(1);
});
