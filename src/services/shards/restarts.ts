/**
 * Decides whether an earlier run of a server has certainly ended, so that its shards need not wait for its session.
 *
 * An equal address proves nothing: ports can be shared, private addresses repeat across machines, and a server may close
 * its listener and still work. So each run holds a socket with a random name, which the kernel frees only when the run
 * ends. A paused or draining run still holds it. Unlike a pid, it is visible from a new container in the same pod.
 */
import type { Clock } from '../../core/clock.ts';
import { findLinuxHost, hasRealTimers, systemRandomId } from '../../core/system.ts';
import type { RunMarker, ShardMemberRecord } from './layout.ts';

/** The socket that this thread holds. All its shard sets share it. */
let heldSocket: string | undefined;

/** Marks this run. Returns `undefined` where the platform gives no evidence, and in a simulation. */
export function markRun(clock: Clock, address: string | null): RunMarker | undefined {
  const host = hasRealTimers(clock) ? findLinuxHost() : undefined;
  if (host === undefined) return undefined;
  if (heldSocket === undefined) {
    const socket = systemRandomId();
    if (host.bind(`quorate-${socket}`) === undefined) return undefined;
    heldSocket = socket;
  }
  const ip = /^(?:\w+:\/\/)?\[?([\da-f.:]+)\]?:\d+\/?$/.exec(address ?? '')?.[1];
  return { boot: host.boot, network: host.network, socket: heldSocket, hasIp: host.ips.includes(ip ?? '') };
}

/** Whether `older` may be an earlier run of the server `own`. */
export function isSameServer(own: ShardMemberRecord, older: ShardMemberRecord): boolean {
  return older.id === own.id || (older.address !== null && older.address === own.address);
}

/**
 * Returns `alive` for a run whose end this process can detect later, and `unknown` if only its session can tell.
 *
 * @param isMember - whether `older` still has its member key, which it deletes when it starts to drain
 */
export function probeRun(
  own: ShardMemberRecord,
  older: ShardMemberRecord,
  isMember: boolean,
): 'ended' | 'alive' | 'unknown' {
  if (own.run === undefined || older.run?.boot !== own.run.boot) return 'unknown';
  if (older.run.network === own.run.network) {
    const socket = findLinuxHost()?.bind(`quorate-${older.run.socket}`);
    socket?.close();
    return socket === undefined ? 'alive' : 'ended';
  }
  // A container with a new network namespace cannot see the socket, but it gets the IP address of the old one only
  // after that has stopped. The id must match too, because isolated networks of one machine can repeat an address.
  const hasTakenIp = own.run.hasIp && older.run.hasIp && older.address === own.address;
  return hasTakenIp && older.id === own.id && isMember ? 'ended' : 'unknown';
}
