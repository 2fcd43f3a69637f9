import { assert, assertEqual } from '../../../../src/tools/testing/conformance/case.ts';
import type { ChannelRecorder } from '../../../../src/tools/testing/conformance/channel-recorder.ts';
import type { WebSocketFixture } from './fixture.ts';
import type { WebSocketCases } from './cases.ts';
import { TIMEOUT_MS } from './control.ts';
import { NODE } from './settings.ts';
import type { PlatformWebSocket, WebSocketConstructor } from 'quorate/transport/websocket';

/** The `readyState` of a WebSocket that is closed. */
const CLOSED = 3;

const MESSAGE_COUNT = 1000;

/** Cases for connecting, reconnecting and closing. */
export const connectionCases: WebSocketCases = {
  'connects, and both sides are told': connects,
  'is connected again after the connection was cut': afterCut,
  'is connected again after the node was started anew': afterRestart,
  'leaves nothing open when it closes, and nothing of what it took is lost': closes,
  'leaves nothing open when it closes while it dials': closesWhileDialing,
  'tells of an address that the platform does not dial': forbiddenPort,
};

async function connects(fixture: WebSocketFixture): Promise<void> {
  const client = await fixture.connect();
  const watch = fixture.watch(client, 'echo');
  await watch.untilPeerEvent(`${NODE} up`);
  assertEqual('the address of a client', client.address, null);
  assertEqual('whether the node is connected', client.status().peers[0]?.connected, true);
  await fixture.control.until('the client to be connected', ({ connected }) => connected.includes(client.id));
}

async function afterCut(fixture: WebSocketFixture): Promise<void> {
  await expectReconnect(fixture, () => fixture.control.cut());
}

async function afterRestart(fixture: WebSocketFixture): Promise<void> {
  await expectReconnect(fixture, () => fixture.control.restart());
}

async function expectReconnect(fixture: WebSocketFixture, disturb: () => Promise<void>): Promise<void> {
  const client = await fixture.connect();
  const watch = fixture.watch(client, 'echo');
  await exchange(watch, () => client.channel('echo').send(NODE, 'before'), 1);
  await disturb();
  await watch.until('to be connected again', () => watch.peerEvents.length >= 3);
  await exchange(watch, () => client.channel('echo').send(NODE, 'after'), 2);
  assertEqual('the messages', watch.contents, ['before', 'after']);
  assertEqual('the notices', watch.peerEvents, [`${NODE} up`, `${NODE} down`, `${NODE} up`]);
}

async function exchange(watch: ChannelRecorder, send: () => boolean, messages: number): Promise<void> {
  assert(send(), 'send to a connected node to return true');
  await watch.count(messages);
}

async function closes(fixture: WebSocketFixture): Promise<void> {
  const sockets: PlatformWebSocket[] = [];
  const client = await fixture.connect({ WebSocket: trackingWebSocket(fixture, sockets), closeGraceMs: TIMEOUT_MS });
  const watch = fixture.watch(client, 'echo');
  await watch.untilPeerEvent(`${NODE} up`);
  for (let i = 0; i < MESSAGE_COUNT; i++) assert(client.channel('echo').send(NODE, i), 'send to return true');
  await client.close();
  assertEqual('the states of its WebSockets', sockets.map(stateOf), [CLOSED]);
  assertEqual('the last notice', watch.peerEvents.at(-1), `${NODE} down`);
  assert(!client.channel('echo').send(NODE, 'late'), 'send after close to return false');
  await fixture.control.until('all messages to be there', ({ echoed }) => echoed[client.id] === MESSAGE_COUNT);
  await fixture.control.until('the client to be gone', ({ connected }) => !connected.includes(client.id));
  await fixture.control.until('no socket to be open', (status) => status.sockets === 0);
  assertEqual('how often it dialed', sockets.length, 1);
}

async function closesWhileDialing(fixture: WebSocketFixture): Promise<void> {
  const sockets: PlatformWebSocket[] = [];
  const addresses = { [NODE]: fixture.settings.addressWithoutPages }; // this node refuses every origin
  const errorCodes: unknown[] = [];
  const client = await fixture.open({
    ...{ addresses, WebSocket: trackingWebSocket(fixture, sockets), reconnectMinMs: 1, reconnectMaxMs: 1 },
    onConnectionProblem: (error) => errorCodes.push(error.code),
  });
  await fixture.control.until('it to dial', () => sockets.length >= 3);
  await client.close();
  const { length } = sockets;
  await fixture.control.until('its WebSockets to be closed', () =>
    sockets.every((socket) => stateOf(socket) === CLOSED),
  );
  for (let turn = 0; turn < 5; turn++) await fixture.control.status(); // allow time for a redial, which must not happen
  assertEqual('how often it dialed after it was closed', sockets.length - length, 0);
  assertEqual('what it was told', errorCodes, ['dial-failed']);
}

/** Browsers refuse to dial ports reserved for other protocols, such as port 1. */
async function forbiddenPort(fixture: WebSocketFixture): Promise<void> {
  const error = await fixture.refusal({ addresses: { [NODE]: 'ws://127.0.0.1:1/' } });
  assertEqual('the code', error.code, 'dial-failed');
}

/** Returns a WebSocket class that adds each of its instances to `sockets`. */
function trackingWebSocket({ dialer }: WebSocketFixture, sockets: PlatformWebSocket[]): WebSocketConstructor {
  const Base: WebSocketConstructor = dialer.WebSocket ?? WebSocket;
  return class extends Base {
    constructor(url: string) {
      super(url);
      sockets.push(this);
    }
  };
}

function stateOf(socket: PlatformWebSocket): number {
  return (socket as PlatformWebSocket & { readonly readyState: number }).readyState;
}
