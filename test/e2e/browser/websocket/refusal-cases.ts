import type { QuorateError } from 'quorate/core';
import { ConnectionRefusedError } from 'quorate/transport/websocket';
import { assert, assertEqual } from '../../../../src/tools/testing/conformance/case.ts';
import type { WebSocketFixture } from './fixture.ts';
import type { WebSocketCases } from './cases.ts';
import type { NodeStatus } from './settings.ts';

/** Cases for refused connections, and the reason that each side reports. */
export const refusalCases: WebSocketCases = {
  'is refused with another cluster, and learns why': otherCluster,
  'refuses a node with another secret': otherSecret,
  'is refused without a secret, and learns why': noSecret,
  'is refused where it expected another node, and learns why': otherNode,
  'is refused as a page from elsewhere, which only the node can tell': otherOrigin,
};

async function otherCluster(fixture: WebSocketFixture): Promise<void> {
  expectRefusal(await fixture.refusal({ cluster: 'another' }), 'refused-by-peer', 'the reason it gave is: cluster');
  await waitForRefusalCount(fixture, 'cluster', ({ refused }) => refused);
}

async function otherSecret(fixture: WebSocketFixture): Promise<void> {
  const error = await fixture.refusal({ secret: 'another secret of the same sort' });
  expectRefusal(error, 'unauthenticated', 'its proof is wrong');
}

async function noSecret(fixture: WebSocketFixture): Promise<void> {
  const error = await fixture.refusal({ secret: undefined as never });
  expectRefusal(error, 'refused-by-peer', 'the reason it gave is: unauthenticated');
  await waitForRefusalCount(fixture, 'unauthenticated', ({ refused }) => refused);
}

async function otherNode(fixture: WebSocketFixture): Promise<void> {
  const error = await fixture.refusal({ addresses: { other: fixture.settings.address } });
  expectRefusal(error, 'refused-by-peer', 'the reason it gave is: unexpected-id');
}

/** The page sees only a failed dial, not the reason. */
async function otherOrigin(fixture: WebSocketFixture): Promise<void> {
  const error = await fixture.refusal({ addresses: { node: fixture.settings.addressWithoutPages } });
  assertEqual('the code', error.code, 'dial-failed');
  await waitForRefusalCount(fixture, 'origin', ({ refusedWithoutPages }) => refusedWithoutPages);
}

function expectRefusal(error: QuorateError, reason: string, detail: string): void {
  assert(error instanceof ConnectionRefusedError, 'a ConnectionRefusedError', error);
  assertEqual('the reason', error.reason, reason);
  assert(error.message.includes(detail), `a message with "${detail}"`, error.message);
}

/** Waits until the node has counted a refusal. */
async function waitForRefusalCount(
  { control }: WebSocketFixture,
  reason: string,
  counters: (status: NodeStatus) => Readonly<Record<string, number>>,
): Promise<void> {
  await control.until(`the node to refuse: ${reason}`, (status) => (counters(status)[reason] ?? 0) > 0);
}
