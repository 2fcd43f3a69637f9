/** One member process. It reports its view of the group to the parent process. */
import { parseAddress } from 'quorate/core';
import { localGpid } from 'quorate/id/node';
import { Membership, type Member, type MemberState } from 'quorate/membership';
import { openGossipTransport } from 'quorate/transport/gossip';
import { serveParent, sendToParent } from '../helpers/child-service.ts';
import { CutTransport } from './cut-transport.ts';
import type { Opinion, Order, Start } from './protocol.ts';

const REPORT_MS = 100;

const LETTERS: Readonly<Record<MemberState, Opinion>> = { alive: 'a', suspect: 's', failed: 'f', left: 'l' };

serveParent<Start>(async ({ name, address, names, seeds }) => {
  const listen = parseAddress('address', address);
  const transport = new CutTransport(await openGossipTransport({ id: name, cluster: 'fleet', listen }));
  const gpid = localGpid({ ip: listen.host, port: listen.port, nonce: true });
  const membership = new Membership({ transport, gpid, preset: 'local', healIntervalMs: 1000 });
  let lastReported = '';
  const report = setInterval(() => {
    const now = names.map((other) => opinionOf(membership.member(other))).join('');
    if (now !== lastReported) sendToParent({ name, opinions: (lastReported = now) });
  }, REPORT_MS);
  process.on('message', (command: Order) => {
    if (command.type === 'pause') blockEventLoop(command.ms);
    else transport.cutOff = new Set(command.names);
  });
  membership.join(seeds).catch(() => {}); // the seeds are retried in the background
  return async () => {
    clearInterval(report);
    await membership.leave();
    await membership.close();
    await transport.close();
  };
});

function opinionOf(member: Member | undefined): Opinion {
  return member === undefined ? '.' : LETTERS[member.state];
}

/**
 * Blocks the event loop to simulate a frozen process. Unlike SIGSTOP, this lets the process exit when its parent does.
 */
function blockEventLoop(ms: number): void {
  const until = performance.now() + ms;
  const parent = process.ppid;
  const waitCell = new Int32Array(new SharedArrayBuffer(4));
  while (performance.now() < until && process.ppid === parent) Atomics.wait(waitCell, 0, 0, 100);
}
