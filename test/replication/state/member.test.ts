import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { openRequests } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { defineState, map, type ReplicaNode } from '../../../src/entries/state.ts';
import { connect, openMember, openMemberOn, type MemberOptions } from '../../../src/entries/state/node.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';

const state = defineState(
  { values: map<string, number>() },
  { put: ({ values }, key: string, value: number) => values.set(key, value) },
  { get: ({ values }, key: string) => values.get(key) },
);

/** A short election timeout, so that a lone member becomes leader quickly. */
const QUICK = { electionTimeoutMs: 20, stalledWriteMs: 10_000 };

let folder: string;
let cluster = 0;
let ports: number[];

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-member-'));
  ports = await freePorts(2);
});

afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

function options(id = 'a'): MemberOptions<typeof state> {
  const address = `127.0.0.1:${ports[id === 'a' ? 0 : 1]}`;
  return {
    id,
    members: { [id]: address },
    directory: join(folder, `${cluster}-${id}`),
    state,
    ...(id === 'a' && QUICK),
  };
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  const free = new Promise<boolean>((resolve) => {
    server.on('error', () => resolve(false)).listen(port, '127.0.0.1', () => resolve(true));
  });
  const result = await free;
  server.close();
  return result;
}

describe('openMemberOn', () => {
  it.each([
    ['Multi-Paxos', MultiPaxosNode],
    ['Zab', ZabNode],
  ])('replicates a state with %s, serves clients, and restores the state after a restart', async (name, Node) => {
    const all = { ...options(), directory: join(folder, name) };
    const open = () => openMemberOn(all, (parts): Promise<ReplicaNode> => Node.open(parts));
    const first = await open();
    await using client = await connect({ members: all.members, state });
    await client.state.put('k', 1);
    await first.stop();
    await using second = await open();
    expect([second.node instanceof Node, await client.state.get('k')]).toEqual([true, 1]);
  });

  it.each([{ preVote: false }, { electionPriority: 0.5 }])('warns that %o is not a Zab option', async (option) => {
    const log = vi.fn();
    await using _member = await openMemberOn(
      { ...options(), directory: join(folder, 'warned'), ...option, log },
      (parts) => ZabNode.open(parts),
    );
    expect(JSON.stringify(log.mock.calls)).toContain(`${Object.keys(option)[0]} is not an option of ZabNode.open`);
  });
});

describe('connect', () => {
  it("includes the connection problem, such as a wrong secret, in a call's timeout error", async () => {
    await using member = await openMember({ ...options(), secret: 'a secret of the members' });
    const { members } = options();
    const secret = 'the secret of somebody else';
    await using client = await connect({ members, state, secret, callTimeoutMs: 500 });
    const refusal = {
      code: 'timeout',
      message: expect.stringMatching(/^get had no answer within 500 ms. a: .*secret/),
    };
    await expect(client.state.get('k')).rejects.toMatchObject(refusal);
    expect(member.node.status().failed).toBeNull();
  });
});

describe('openMember', () => {
  beforeEach(() => {
    cluster++;
  });

  it('keeps the state on disk, and frees its port when it stops', async () => {
    const first = await openMember(options());
    await first.state.put('k', 1);
    await first.stop();
    expect(await isFree(ports[0]!)).toBe(true);
    await using again = await openMember(options());
    await again.ready();
    expect(await again.state.get('k')).toBe(1);
  });

  it('lets a new member join, and its clients discover the other members', async () => {
    await using first = await openMember({ ...options(), electionTimeoutMs: 1000 });
    await first.ready();
    await using second = await openMember({ ...options('b'), join: true });
    const address = options('b').members['b']!;
    await first.node.changeMembers({ type: 'add', member: { id: 'b', address }, as: 'voter' });
    await using client = await connect({ members: { b: address }, state });
    await client.state.put('k', 2);
    expect([await client.state.get('k'), await second.state.get('k')]).toEqual([2, 2]);
    expect(client.status().members.toSorted()).toEqual(['a', 'b']);
    await second.state.put('k', 3);
    expect(await first.state.get('k')).toBe(3);
  });

  it.each<[string, object, string, string]>([
    ['no id', { id: undefined }, 'id', ''],
    [
      'a `members` option that omits this member',
      { members: { b: '127.0.0.1:1' } },
      'members',
      'includes this member, a',
    ],
    ['an array as `members`', { members: ['a'] }, 'members', 'a record of addresses by id'],
    ['an address without a port', { members: { a: 'localhost' } }, 'members.a', 'host:port'],
  ])('refuses %s before it opens anything', async (_, wrong, option, allowed) => {
    const opening = openMember({ ...options(), directory: join(folder, 'never'), ...wrong });
    await expect(opening).rejects.toMatchObject({
      code: 'invalid-option',
      option,
      message: expect.stringContaining(allowed),
    });
  });

  it('opens no port when secret is misspelled', async () => {
    await expect(openMember({ ...options(), ...{ secert: 'x'.repeat(32) } })).rejects.toMatchObject({
      code: 'unknown-option',
      message: expect.stringContaining('did you mean secret?'),
    });
    expect(await isFree(ports[0]!)).toBe(true);
  });

  it('refuses an option that resembles a known one, and suggests the closest name', async () => {
    await expect(openMember({ ...options(), ...{ timeout: 5 } })).rejects.toThrow('did you mean callTimeoutMs?');
  });

  it('answers requests as soon as its port is open', async () => {
    const { members } = options();
    const dialing = { reconnectMinMs: 1, reconnectMaxMs: 2 };
    await using client = await openTcpTransport({
      ...{ id: 'client', cluster: 'quorate', listen: null, addresses: members },
      ...dialing,
    });
    await using requests = openRequests(client.channel('raft/calls'));
    const opening = openMember(options());
    await client.connected('a');
    const answer = await requests.request('a', 'members').catch((error: unknown) => error);
    await using _ = await opening;
    expect([members, expect.objectContaining({ code: 'not-served' })]).toContainEqual(answer);
  });

  it('frees its port when its journal cannot be opened', async () => {
    const opening = openMember({ ...options(), directory: join(folder, 'no', 'parent') });
    await expect(opening).rejects.toMatchObject({ code: 'journal-directory' });
    expect(await isFree(ports[0]!)).toBe(true);
  });
});

describe('a member with encryption', () => {
  beforeEach(() => {
    cluster++;
  });

  const key = new Uint8Array(32).fill(1);

  it('restores its state with its key, including after a newer key is added', async () => {
    for (const keys of [[key], [new Uint8Array(32).fill(2), key]]) {
      await using member = await openMember({ ...options(), encryption: { keys } });
      await member.ready();
      await member.state.put('k', ((await member.state.get('k')) ?? 0) + 1);
    }
    await using member = await openMember({ ...options(), encryption: { keys: [new Uint8Array(32).fill(2), key] } });
    expect(await member.state.get('k')).toBe(2);
  });

  it("exposes its journal's directory and sync latency", async () => {
    await using member = await openMember({ ...options(), encryption: { keys: [key] } });
    await member.ready();
    expect(member.journal.directory).toBe(options().directory);
    expect(member.journal.status().syncSeconds.count).toBeGreaterThan(0);
  });

  it('fails with `journal-key`, naming the option, if reopened without keys', async () => {
    await using member = await openMember({ ...options(), encryption: { keys: [key] } });
    await member.ready();
    await member.close();
    await expect(openMember(options())).rejects.toMatchObject({
      code: 'journal-key',
      message: expect.stringContaining('the option encryption of openMember'),
    });
  });
});

describe('the options for joining', () => {
  it.each([
    [{ rejoin: true }, 'members'],
    [{ statefulSet: {} }, 'id'],
  ])('rejects %j on a member that lists only itself', async (given, option) => {
    await expect(openMember({ ...options(), ...given })).rejects.toMatchObject({ code: 'invalid-option', option });
  });

  it('`join` stops a member from bootstrapping its own cluster', async () => {
    await using member = await openMember({ ...options(), directory: join(folder, 'joining'), join: true });
    expect(member.node.status()).toMatchObject({ membership: 'none', lastIndex: 0 });
  });
});
