import type { AnyState } from '../../../replication/state/define.ts';
import type { App } from '../../../services/app/app.ts';
import { processes, type SimulatedProcess } from './process.ts';

type Method = (...args: unknown[]) => Promise<unknown>;

/**
 * Wraps the app's common write methods with fault points: places where a test can crash or freeze the process. Each
 * point is named after its method, and users' `replay` options depend on those names.
 *
 * All other writes get their fault points from the engines, which call `writeObserved`. Reads need no points, because a
 * fault at the next point has the same effect.
 */
export function observeWrites(app: App, simProcess: SimulatedProcess, state: AnyState): void {
  const observed = new WeakSet<object>();
  const observe = <Part extends object>(part: Part, name: string, methods: readonly string[]): Part => {
    if (observed.has(part)) return part;
    observed.add(part);
    for (const method of methods) {
      const real = (Reflect.get(part, method) as Method).bind(part);
      const write: Method = (...args) =>
        processes.getStore() === simProcess
          ? simProcess.world.faultPoints.write(simProcess, `${name}.${method === 'write' ? 'append' : method}`, () =>
              real(...args),
            )
          : real(...args);
      Reflect.set(part, method, write);
    }
    return part;
  };
  const observeEach = (factory: object, kind: string, methods: readonly string[]): void => {
    const make = (Reflect.get(factory, kind) as (...args: unknown[]) => object).bind(factory);
    Reflect.set(factory, kind, (name: string, options: unknown) =>
      observe(make(name, options), `${kind}(${name})`, methods),
    );
  };
  observe(app.store, 'store', ['put', 'delete']);
  observeEach(app.jobs, 'queue', ['add', 'addMany', 'cancel', 'remove', 'retry', 'schedule', 'unschedule']);
  observeEach(app.streams, 'stream', ['write']); // used by `append` and by aggregate commands
  const sagas = Object.getOwnPropertyDescriptor(app, 'sagas')!;
  Object.defineProperties(app, {
    state: { value: Object.freeze(observe({ ...app.state }, 'state', Object.keys(state.commands as object))) },
    sagas: { get: () => observe(sagas.get!.call(app) as object, 'sagas', ['run', 'start', 'send']) },
  });
}
