import { setTimeout as sleep } from 'node:timers/promises';
import Table from 'cli-table3';
import { isQuorateError, type NodeId } from 'quorate/core';
import type { Identity } from './certificates.ts';
import { CLIENT_ID, KvClient } from './client.ts';
import { askControl, type ControlReply, type ControlRequest } from './control.ts';
import { messageOf } from './errors.ts';
import { ExampleError, UsageError } from '../helpers/errors.ts';
import type { Json } from './kv-state-machine.ts';
import { controlPath, findCluster, removeStale, staleMessage, type ClusterInfo, type ServerInfo } from './place.ts';
import type { PutReply, StatusReply } from './protocol.ts';
import { whyNotStorable } from './workload.ts';

/** A command for a cluster that was started with `--keep`. */
export type ClientCommand = { readonly json: boolean } & (
  | { readonly op: 'get'; readonly key: string }
  | { readonly op: 'put'; readonly key: string; readonly value: string }
  | { readonly op: 'status' }
  | { readonly op: 'stop' }
);

/** How long to retry a put that definitely had no effect. Longer than an election. */
const PUT_MS = 15_000;
const PUT_PAUSE_MS = 50;

/** How long to wait before reporting a server as down, including the time to connect. */
const STATUS_MS = 2000;
const STATUS_PAUSE_MS = 20;

/** Runs a command, prints the result, and returns the exit code. @throws UsageError if no cluster is running */
export async function runCommand(command: ClientCommand): Promise<number> {
  const lookup = await findCluster();
  if (lookup.state === 'none')
    throw new UsageError('no cluster is there; npm run demo -- --keep starts one that stays');
  if (command.op === 'stop') return await stop(lookup.state === 'stale' ? lookup.running : 'alive', command.json);
  if (lookup.state === 'stale') throw new ExampleError(staleMessage(lookup.running));
  const servers = lookup.running.servers;
  if (servers === null)
    throw new ExampleError(`the cluster of process ${lookup.running.pid} is still busy with its run`);
  const addresses = Object.fromEntries(Object.entries(servers).map(([id, { address }]) => [id, address]));
  await using client = await KvClient.open(addresses, await identityFor(lookup.running));
  if (command.op === 'get') return await get(client, command.key, command.json);
  if (command.op === 'put') return await put(client, command.key, parseValue(command.value), command.json);
  return await status(client, servers, command.json);
}

async function get(client: KvClient, key: string, json: boolean): Promise<number> {
  const { found, value } = await client.get(key);
  if (json) print(JSON.stringify({ key, found, value }));
  else if (found) print(typeof value === 'string' ? value : JSON.stringify(value));
  else process.stderr.write(`there is no ${JSON.stringify(key)}\n`);
  return found ? 0 : 1;
}

async function put(client: KvClient, key: string, value: Json, json: boolean): Promise<number> {
  const problem = whyNotStorable(key, value);
  if (problem !== null) throw new UsageError(`the value cannot be stored: ${problem}`);
  const { node, term } = await putSafely(client, key, value);
  print(json ? JSON.stringify({ key, node, term }) : `stored; ${node} leads in term ${term}`);
  return 0;
}

/** Retries only attempts that definitely had no effect, because others may write the same key. */
async function putSafely(client: KvClient, key: string, value: Json): Promise<PutReply> {
  const giveUpAt = performance.now() + PUT_MS;
  for (;;) {
    try {
      return await client.putOnce(key, value);
    } catch (error) {
      if (!isQuorateError(error)) throw error;
      if (error.outcome === 'unknown')
        throw new ExampleError(`nobody can say whether it was stored: ${messageOf(error)}`);
      if (performance.now() > giveUpAt) throw new ExampleError(`it was not stored: ${messageOf(error)}`);
    }
    await sleep(PUT_PAUSE_MS);
  }
}

/** Prints each server's status. Returns exit code 0 if there is a leader. */
async function status(client: KvClient, servers: Readonly<Record<NodeId, ServerInfo>>, json: boolean): Promise<number> {
  const lines = await Promise.all(
    Object.entries(servers).map(async ([node, info]) => ({ ...info, node, found: await statusOf(client, node) })),
  );
  if (json) for (const { node, pid, address, found } of lines) print(statusLine({ node, pid, address }, found));
  else print(statusTable(lines));
  return lines.some(({ found }) => found?.role === 'leader') ? 0 : 1;
}

async function statusOf(client: KvClient, id: NodeId): Promise<StatusReply | null> {
  const giveUpAt = performance.now() + STATUS_MS;
  while (performance.now() < giveUpAt) {
    try {
      return await client.status(id);
    } catch {
      await sleep(STATUS_PAUSE_MS);
    }
  }
  return null;
}

function statusLine(server: ServerInfo & { readonly node: NodeId }, found: StatusReply | null): string {
  const { role, term, commitIndex, appliedIndex } = found ?? {
    role: null,
    term: null,
    commitIndex: null,
    appliedIndex: null,
  };
  return JSON.stringify({ ...server, role, term, commitIndex, appliedIndex });
}

function statusTable(
  lines: readonly (ServerInfo & { readonly node: NodeId; readonly found: StatusReply | null })[],
): string {
  const head = ['server', 'process', 'address', 'role', 'term', 'committed', 'applied'];
  const table = new Table({ head, style: { head: [], border: [], compact: true } });
  for (const { node, pid, address, found } of lines)
    table.push([node, pid, address, ...(found === null ? ['down', '', '', ''] : statusCells(found))]);
  return table.toString();
}

function statusCells({ role, term, commitIndex, appliedIndex }: StatusReply): (string | number)[] {
  return [role, term, commitIndex, appliedIndex];
}

/** Stops the cluster, or removes the leftover files of a crashed cluster. */
async function stop(stale: ClusterInfo | null | 'alive', json: boolean): Promise<number> {
  if (stale === 'alive') await ask({ op: 'stop' });
  else removeStale(stale);
  const text = stale === 'alive' ? 'the cluster has ended' : 'what a cluster left that had died is removed';
  print(json ? JSON.stringify({ stopped: stale === 'alive' }) : text);
  return 0;
}

async function identityFor({ secure }: ClusterInfo): Promise<Identity | null> {
  return secure ? ((await ask({ op: 'certificate', id: CLIENT_ID })) as Identity) : null;
}

async function ask(request: ControlRequest): Promise<unknown> {
  const reply: ControlReply | null = await askControl(controlPath(), request);
  if (reply === null) throw new ExampleError('the cluster ended before it answered');
  if ('error' in reply) throw new ExampleError(reply.error);
  return reply.ok;
}

/** Parses JSON, and falls back to the plain string. */
function parseValue(text: string): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
