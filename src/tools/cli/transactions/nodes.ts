/**
 * Implements `quorate transactions --node`, which queries two-phase commit nodes directly. It lists their pending
 * transactions, or commits or aborts an in-doubt transaction by hand (the `end` command).
 */
import { hostname, userInfo } from 'node:os';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { CommitOperator, MAX_SHOWN, type CommitNodeReport } from '../../../services/transaction/commit/operator.ts';
import { openTcpTransport } from '../../../transport/tcp.ts';
import { loadSecret } from '../store/connect.ts';
import { table } from '../text.ts';
import type { NodeCommand } from './arguments.ts';
import { oneLine } from './text.ts';

/** The result of querying the nodes. */
interface Reports {
  /** The report of each node that answered. */
  readonly reportsByNode: ReadonlyMap<string, CommitNodeReport>;
  /** The error message for each node that did not answer. */
  readonly errorsByNode: ReadonlyMap<string, string>;
}

/** Lists or settles transactions on atomic commit nodes. Returns the exit code. */
export async function runNodeCommand(command: NodeCommand, print: (text: string) => void): Promise<number> {
  const { nodes: addresses, cluster, group } = command.at;
  const id = `operator-${crypto.randomUUID()}`;
  const transport = await openTcpTransport({ id, cluster, listen: null, addresses, ...(await loadSecret(command.at)) });
  try {
    await using operator = new CommitOperator(transport, { group });
    const reports = await collectReports(operator, Object.keys(addresses));
    if (command.type === 'end') await settle(operator, command, reports, print);
    else if (command.json) for (const line of toJsonLines(reports)) print(`${JSON.stringify(line)}\n`);
    else print(reportsText(reports));
    return reports.errorsByNode.size === 0 ? 0 : 1;
  } finally {
    await transport.close();
  }
}

async function collectReports(operator: CommitOperator, nodes: readonly string[]): Promise<Reports> {
  const reportsByNode = new Map<string, CommitNodeReport>();
  const errorsByNode = new Map<string, string>();
  const queryNode = (node: string): Promise<unknown> =>
    operator.report(node).then(
      (report) => reportsByNode.set(node, report),
      (error: unknown) => errorsByNode.set(node, reasonOf(error)),
    );
  await Promise.all(nodes.map(queryNode));
  return { reportsByNode, errorsByNode };
}

/** Applies a manual commit or abort on each node where the transaction is in doubt. */
async function settle(
  operator: CommitOperator,
  { id, decision, reason, json }: Extract<NodeCommand, { readonly type: 'end' }>,
  { reportsByNode, errorsByNode }: Reports,
  print: (text: string) => void,
): Promise<void> {
  let hasSettled = false;
  for (const [node, { inDoubt }] of reportsByNode) {
    const isListComplete = inDoubt.length < MAX_SHOWN;
    if (isListComplete && !inDoubt.includes(id)) continue;
    try {
      await operator.settle(node, id, decision, `${userInfo().username}@${hostname()}: ${reason}`);
    } catch (error) {
      // A node with a truncated list is tried even if it did not list the transaction, so `not-in-doubt` is expected
      // there. If the node did list the transaction, the real decision has arrived since and may differ, so stop
      // settling.
      if (isQuorateError(error, 'not-in-doubt') && !inDoubt.includes(id)) continue;
      throw error;
    }
    hasSettled = true;
    print(json ? `${JSON.stringify({ node, id, settled: decision })}\n` : `${id} is ${decision} by hand at ${node}\n`);
  }
  if (!hasSettled) {
    const others = errorsByNode.size === 0 ? '' : `; ${[...errorsByNode.keys()].join(', ')} did not answer`;
    throw new QuorateError(
      'not-in-doubt',
      `${id} is not in doubt at ${[...reportsByNode.keys()].join(', ') || 'any node'}${others}`,
    );
  }
  for (const entry of errorsByNode) print(json ? `${JSON.stringify(noAnswerJson(entry))}\n` : noAnswerText(entry));
}

function toJsonLines({ reportsByNode, errorsByNode }: Reports): object[] {
  const all = [...reportsByNode];
  return [
    ...all.flatMap(([node, { waiting }]) => waiting.map((item) => ({ type: 'waiting', node, ...item }))),
    ...all.flatMap(([node, { stuck }]) => stuck.map((item) => ({ type: 'stuck', node, ...item }))),
    ...all.flatMap(([node, { settlements }]) => settlements.map((item) => ({ type: 'settlement', node, ...item }))),
    ...Array.from(errorsByNode, noAnswerJson),
  ];
}

function reportsText({ reportsByNode, errorsByNode }: Reports): string {
  const waiting: string[][] = [];
  const stuck: string[][] = [];
  const settledRows: string[][] = [];
  for (const [node, report] of reportsByNode) {
    for (const { transaction, role, waitsFor } of report.waiting)
      waiting.push([transaction, node, role, waitsFor.join(', ')]);
    for (const { transaction, decision, attempts, reason } of report.stuck)
      stuck.push([transaction, node, decision, String(attempts), oneLine(reason)]);
    for (const { transaction, settled: manualDecision, decided, at, reason } of report.settlements)
      settledRows.push([
        transaction,
        node,
        manualDecision,
        decided ?? 'not known',
        new Date(at).toISOString(),
        oneLine(reason),
      ]);
  }
  const section = (head: readonly string[], rows: readonly string[][]): string[] =>
    rows.length === 0 ? [] : [table([[...head], ...rows])];
  return [
    ...(waiting.length === 0 ? ['no transaction waits\n'] : []),
    ...section(['transaction', 'node', 'role', 'waits for'], waiting),
    ...section(['transaction', 'node', 'cannot be', 'attempts', 'reason'], stuck),
    ...section(['transaction', 'node', 'by hand', 'decision', 'time', 'by whom and why'], settledRows),
    ...Array.from(errorsByNode, noAnswerText),
  ].join('\n');
}

function noAnswerJson([node, reason]: readonly [string, string]): object {
  return { type: 'silent', node, reason };
}

function noAnswerText([node, reason]: readonly [string, string]): string {
  return `${node} does not answer: ${oneLine(reason)}\n`;
}
