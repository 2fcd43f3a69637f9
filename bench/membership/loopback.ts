import { Socket as DatagramSocket } from 'node:dgram';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { openMembership } from 'quorate/membership/node';

/** Measurements of a group on loopback. The program in `peers/memberlist` reports the same values. */
export interface LoopbackGroup {
  /** Bytes sent per member per second while idle. */
  readonly bytes: number;
  /** The time from killing a member until the first failure report. */
  readonly firstMs: number;
  /** The time from killing a member until all others have reported the failure. */
  readonly lastMs: number;
}

/** By this time, both implementations have started their full state sync, which runs every 30 s. */
const SETTLE_MS = 60_000;
const QUIET_MS = 30_000;
const KILLS = 3;

let sent = 0;

/** Patches a socket method to count the bytes sent. Returns a function that removes the patch. */
function countBytes<Name extends string>(sockets: Record<Name, unknown>, name: Name): () => void {
  const method = sockets[name] as (this: unknown, data: Uint8Array, ...others: unknown[]) => unknown;
  sockets[name] = function (this: unknown, data: Uint8Array, ...others: unknown[]) {
    sent += data.length;
    return method.call(this, data, ...others);
  };
  return () => (sockets[name] = method);
}

/** Opens a group with default options, measures its idle traffic, then kills a few members one by one. */
export async function measureLoopback(size: number): Promise<LoopbackGroup> {
  const restore = [countBytes(DatagramSocket.prototype, 'send'), countBytes(Socket.prototype, 'write')];
  const listen = { host: '127.0.0.1', port: 0 };
  const first = await openMembership({ name: 'm0', listen });
  const members = [first];
  for (let i = 1; i < size; i++) {
    const member = await openMembership({ name: `m${i}`, listen, seeds: [first.transport.address] });
    members.push(member);
    await member.ready();
  }
  await sleep(SETTLE_MS);
  const before = sent;
  await sleep(QUIET_MS);
  const bytes = (sent - before) / (QUIET_MS / 1000) / size;
  const times: number[][] = [];
  for (let kill = 0; kill < KILLS; kill++) {
    const killed = members.pop()!;
    const start = performance.now();
    const noticed = members.map((member) => once(member, 'failed').then(() => performance.now() - start));
    await killed.close();
    times.push(await Promise.all(noticed));
  }
  await Promise.all(members.map((member) => member.close()));
  for (const unpatch of restore) unpatch();
  const mean = (aggregate: (...all: number[]) => number): number =>
    times.reduce((sum, each) => sum + aggregate(...each), 0) / KILLS;
  return { bytes, firstMs: mean(Math.min), lastMs: mean(Math.max) };
}
