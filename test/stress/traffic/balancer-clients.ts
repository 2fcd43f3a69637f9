/** Builds stacks of balancer layers, and the clients that call a fleet through them. */
import {
  EarliestDeadlineFirst,
  LeastConnections,
  LeastOutstanding,
  replaceNodes,
  type Balancer,
} from 'quorate/balancer';
import {
  Backups,
  ConnectionLimits,
  HealthGate,
  hedged,
  Layer,
  LayerOrderError,
  OutlierEjection,
  PreferLocal,
  PriorityLevels,
  retrying,
  SessionTable,
  SlowStart,
  TwoLevels,
  type Send,
} from 'quorate/balancer/layers';
import { balancedFetch, type BalancedFetchOptions } from 'quorate/http';
import { Fleet, isRemote, WORKERS, type Client } from './fleet.ts';

/** A balancer whose context is the session's key. */
type Stack = Balancer<string>;

class CustomLayer extends Layer<string> {}

const zoneOf = (node: string): string => (isRemote(node) ? 'far' : 'near');

export function withLimits<Context>(inner: Balancer<Context>, { clock, latencyMs }: Fleet): Balancer<Context> {
  return new ConnectionLimits(inner, { maxPerNode: WORKERS, queueTimeoutMs: 2 * latencyMs, clock });
}

const LAYERS = {
  SessionTable: (make, { now }) => new SessionTable(make(), { key: (key) => key, now }),
  ConnectionLimits: (make, fleet) => withLimits(make(), fleet),
  CustomLayer: (make) => new CustomLayer(make()),
  HealthGate(make, fleet) {
    const gate = new HealthGate(make());
    fleet.onHealth = (node, isHealthy) => gate.setHealthy(node, isHealthy);
    return gate;
  },
  OutlierEjection: (make, { now }) => new OutlierEjection(make(), { now }),
  SlowStart: (make, { now }) => new SlowStart(make(), { now }),
  PriorityLevels: (make, { random }) =>
    new PriorityLevels({ make, priorityOf: (node) => Number(isRemote(node)), random, waitWhenFull: false }),
  Backups: (make) => new Backups({ make, isBackup: isRemote, all: true, waitWhenFull: false }),
  PreferLocal: (make, { random }) => new PreferLocal({ make, zone: 'near', zoneOf, random }),
  TwoLevels: (make) => new TwoLevels<string>({ make, groups: new EarliestDeadlineFirst(), groupOf: zoneOf }),
} satisfies Record<string, (make: () => Stack, fleet: Fleet) => Stack>;
const STRATEGIES = { EarliestDeadlineFirst, LeastConnections, LeastOutstanding };

export type LayerName = keyof typeof LAYERS;
export const LAYER_NAMES = Object.keys(LAYERS) as LayerName[];
const GROUPING: readonly LayerName[] = ['PriorityLevels', 'Backups', 'PreferLocal', 'TwoLevels'];

export interface StackOptions {
  /** The layers, outermost first. */
  readonly layers: readonly LayerName[];
  readonly strategy?: keyof typeof STRATEGIES;
  readonly caller?: 'retrying' | 'hedged';
}

function nest(fleet: Fleet, { layers: [outer, ...layers], strategy = 'EarliestDeadlineFirst' }: StackOptions): Stack {
  if (outer === undefined) return new STRATEGIES[strategy]();
  return LAYERS[outer](() => nest(fleet, { layers, strategy }), fleet);
}

export function mayNest(layers: readonly LayerName[]): boolean {
  try {
    nest(new Fleet({ latencyMs: 1, size: 0 }), { layers });
    return true;
  } catch (error) {
    if (error instanceof LayerOrderError) return false;
    throw error;
  }
}

export function stackClient(fleet: Fleet, options: StackOptions): Client {
  const { clock, random, latencyMs } = fleet;
  const { layers, caller } = options;
  const balancer = nest(fleet, options);
  replaceNodes(balancer, fleet.nodes);
  const send: Send<void> = (node, { signal }) => fleet.send(node, caller === 'hedged' ? signal : undefined);
  const grouping = layers.find((name) => GROUPING.includes(name));
  let calls = 0;
  return {
    call() {
      const session = String(calls++ >> 1);
      return caller === 'hedged'
        ? hedged(balancer, session, send, { idempotent: true, delayMs: 1.5 * latencyMs, clock })
        : retrying(balancer, session, send, { idempotent: true, clock, random });
    },
    prefersLocal: grouping !== undefined && grouping !== 'TwoLevels',
    detectsFaults: layers.includes('HealthGate') || layers.includes('OutlierEjection'),
  };
}

export function fetchClient(fleet: Fleet, options: Partial<BalancedFetchOptions> = {}): Client {
  const { nodes: servers, fetch, clock, random, attemptTimeoutMs } = fleet;
  const timeoutMs = 3 * attemptTimeoutMs;
  const api = balancedFetch({ servers, fetch, clock, random, attemptTimeoutMs, timeoutMs, ...options });
  const call = async (): Promise<void> => {
    const { ok, status } = await api.fetch('/');
    if (!ok) throw new Error(`status ${status}`);
  };
  return { call, prefersLocal: false, detectsFaults: true };
}
