import { createHook } from 'node:async_hooks';
import { Socket } from 'node:net';
import { QuorateError } from '../../../core/errors.ts';
import { inMicrotask } from '../../../core/microtask.ts';
import { processes, type SimulatedProcess } from './process.ts';
import type { Replacements } from './replace.ts';
import { virtualizeImmediate, virtualizeRequest, virtualizeTimeout } from './virtualize.ts';

const USE_A_FAKE = 'pass a fake to your code instead';

/** The `async_hooks` resource types that indicate real I/O, each with a name and advice for the error message. */
const RESOURCES: readonly (readonly [type: RegExp, name: string, remedy: string])[] = [
  [/^(FSREQ|FSEVENT|STATWATCHER)/, 'the file system', 'read files and import modules before openTestApp'],
  [/^(TCP|UDP|PIPECONNECT|PIPESERVER)/, 'a socket', USE_A_FAKE],
  [/^(GETADDRINFO|GETNAMEINFO|QUERYWRAP)/, 'DNS', USE_A_FAKE],
  [/^(PROCESSWRAP|WORKER)$/, 'a child process or a thread', USE_A_FAKE],
];

/**
 * Fails the test when a simulated process waits for real I/O, because the virtual clock would keep advancing meanwhile.
 * Real timers and computations of `node:crypto` move to the virtual clock instead.
 */
export function detectRealIo(replacements: Replacements): void {
  const hook = createHook({
    init: (_id, type, _trigger, resource) =>
      void (type === 'PROMISE' || type === 'Microtask' || checkResource(type, resource)),
  });
  hook.enable();
  replacements.onUndo(() => hook.disable());

  // Also intercept socket writes. The hook misses connections that were opened before the test, such as pooled ones,
  // because they create no new async resource.
  const write = new Proxy(Reflect.get(Socket.prototype, 'write'), {
    apply(real, socket: Socket, args): unknown {
      if (socket.remotePort !== undefined) fail(realIoError('a socket', USE_A_FAKE));
      return Reflect.apply(real, socket, args);
    },
  });
  replacements.set(Socket.prototype, 'write', write);

  const realFetch = globalThis.fetch;
  if (!/undici/i.test(String(realFetch))) return; // the test has installed a fake
  replacements.set(globalThis, 'fetch', async (...args: Parameters<typeof fetch>) => {
    if (processes.getStore() === undefined) return realFetch(...args);
    throw fail(realIoError('fetch', USE_A_FAKE));
  });
}

/** Fails the test, and throws, because a platform function needs the real clock. */
export function refuseRealClock({ id }: SimulatedProcess, name: string): never {
  const problem = `${id} uses the real clock (${name}), which a seed cannot repeat`;
  throw fail(new QuorateError('not-deterministic', `${problem}; ${USE_A_FAKE}`));
}

function checkResource(type: string, resource: { ondone?: () => void; readonly cb?: unknown }): void {
  const simProcess = processes.getStore();
  if (simProcess === undefined) return;
  if (type === 'Timeout') return virtualizeTimeout(simProcess, resource);
  if (type === 'Immediate') return virtualizeImmediate(simProcess, resource);
  const found = RESOURCES.find(([pattern]) => pattern.test(type));
  if (found !== undefined) fail(realIoError(found[1], found[2]));
  if (!/REQUEST$|^ZLIB$/.test(type)) return;
  // Only asynchronous crypto and zlib calls matter, but synchronous calls create the same resources. Distinguish them
  // in a microtask, by whether a callback has been attached.
  if (!/^RANDOM|^ZLIB$/.test(type))
    return inMicrotask(() => resource.ondone && virtualizeRequest(simProcess, resource));
  const error = realIoError('the thread pool', 'call the synchronous function of node:crypto or node:zlib');
  inMicrotask(() => void ((resource.ondone ?? resource.cb) && fail(error)));
}

function realIoError(name: string, remedy: string): QuorateError {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 30; // the user's frame follows many Node.js frames
  const problem = `${processes.getStore()?.id} uses real I/O (${name}), which a seed cannot repeat`;
  const error = new QuorateError('not-deterministic', `${problem}; ${remedy}`);
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

function fail(error: QuorateError): QuorateError {
  const simProcess = processes.getStore();
  simProcess?.world.fail(simProcess.id, error);
  return error;
}
