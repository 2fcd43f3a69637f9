/** Status page support for load balancers: shows their servers, and provides the operator commands that change them. */
import type { Balancer } from '../../../balancer/balancer.ts';
import type { ServerStatus } from '../../../traffic/http/server.ts';
import type { Part, PartArgument } from '../part.ts';
import { hasMethods, type Kind } from './kind.ts';

/** The weights of servers, as operators see and change them. */
interface ServerWeight {
  readonly node: string;
  readonly weight: number | null;
  readonly available: boolean | null;
}

/**
 * Shows the servers of a balancer with their weights, and lets operators change the weights. You do not need it for
 * `balancedFetch` or `reverseProxy`: pass those to `inspect` directly.
 */
export function balancerPart(balancer: Pick<Balancer, 'nodes' | 'add' | 'remove' | 'stateOf'>): Part {
  const server: PartArgument = { type: 'text', description: 'the server', choices: () => balancer.nodes };
  return {
    kind: 'balancer',
    status: (): ServerWeight[] =>
      balancer.nodes.map((node) => {
        const { weight = null, available = null } = balancer.stateOf?.(node) ?? {};
        return { node, weight, available };
      }),
    commands: {
      'set-weight': {
        description: 'Changes the share of requests that a server gets. With weight 0 it gets no new ones.',
        args: { server, weight: { type: 'number', description: 'relative to the other servers', min: 0 } },
        run: ({ server: node, weight }) => balancer.add(node as string, weight as number),
      },
      'add-server': {
        description: 'Adds a server, which then gets requests.',
        args: {
          server: { type: 'text', description: 'the server, as the program names it' },
          weight: { type: 'number', description: 'its share; 1 if you leave it out', min: 0, optional: true },
        },
        run: ({ server: node, weight = 1 }) => balancer.add(node as string, weight as number),
      },
      'remove-server': {
        description: 'Removes a server. Its open requests can finish.',
        args: { server },
        run: ({ server: node }) => ({ removed: balancer.remove(node as string) }),
      },
    },
  };
}

/** A load-balanced pool of servers: `balancedFetch` or `reverseProxy`. */
interface Pool {
  status(): ServerStatus[];
  drain(server: string): Promise<void>;
  resume(server: string): void;
}

/** Recognises a server pool, and adds the `drain` and `resume` commands to it. */
export const serversKind: Kind = {
  kind: 'servers',
  extend(part) {
    if (!hasMethods<Pool>(part, 'status', 'drain', 'resume')) return null;
    const server: PartArgument = {
      type: 'text',
      description: 'the server',
      choices: () => part.status().map(({ url }) => url),
    };
    return {
      commands: {
        drain: {
          description: 'Sends a server no new requests, and waits for its open ones. Then you can stop it.',
          args: { server },
          run: ({ server: url }) => part.drain(url as string),
        },
        resume: {
          description: 'Sends requests to a drained server again.',
          args: { server },
          run: ({ server: url }) => part.resume(url as string),
        },
      },
    };
  },
};
