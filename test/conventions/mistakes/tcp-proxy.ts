import { RoundRobin } from 'quorate/balancer';
import { tcpProxy, type TcpProxy } from 'quorate/balancer/node';
import { dial, startProxy, readToEnd } from '../../traffic/tcp/loopback.ts';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

/** A placeholder address that no test connects to. */
const SERVER = '127.0.0.1:1883';
const NUMERIC_OPTIONS =
  'maxAttempts maxConnections timeoutMs connectTimeoutMs idleTimeoutMs silenceTimeoutMs closeTimeoutMs';

const make = (options = {}): TcpProxy => tcpProxy({ servers: [SERVER], ...options });
const invalidOption = (option: string, what: string, value: unknown): Mistake => [
  `${option}: ${what}`,
  () => make({ [option]: value }),
  { refused: option },
];

async function connectToNone(): Promise<void> {
  const { port } = await startProxy({ servers: [], onError: untyped(undefined) });
  await readToEnd(dial(port));
}

export default {
  'the options of tcpProxy': [
    invalidOption('servers', 'undefined', undefined),
    invalidOption('servers', 'a string as a list', SERVER),
    invalidOption('servers', 'a promise', Promise.resolve([SERVER])),
    invalidOption('servers', 'no port', ['127.0.0.1']),
    invalidOption('servers', 'a URL', [`mqtts://${SERVER}`]),
    ['servers: empty', connectToNone, { warns: 'there are no servers' }],
    ['a string as a weight', () => make({ servers: [{ url: SERVER, weight: '2' }] }), { refused: 'weight' }],
    invalidOption('checks', 'a path', '/health'),
    invalidOption('checks', 'a function', () => true),
    invalidOption('balancer', 'a name', 'round-robin'),
    invalidOption('balancer', 'with servers', new RoundRobin([SERVER])),
    ['balancer: with sticky', () => make({ balancer: new RoundRobin(), sticky: true }), { refused: 'sticky' }],
    ['onError: a string', () => make({ onError: 'log' }), { refused: 'onError' }],
    invalidOption('idleTimeoutMs', '0 for never', 0),
    ...NUMERIC_OPTIONS.split(' ').flatMap((option) => [
      invalidOption(option, 'a text', '10'),
      invalidOption(option, 'NaN', NaN),
    ]),
  ],
  'the calls of a TCP proxy': [
    ['setServers with undefined', () => make().setServers(untyped(undefined)), { refused: 'servers' }],
    ['drain of an unknown server', () => make().drain('127.0.0.1:1'), { refused: SERVER }],
    [
      'drain with a string for the time',
      () => make().drain(SERVER, { timeoutMs: untyped('1') }),
      { refused: 'timeoutMs' },
    ],
    ['resume with undefined', () => make().resume(untyped(undefined)), { refused: 'server' }],
  ],
} satisfies Mistakes;
