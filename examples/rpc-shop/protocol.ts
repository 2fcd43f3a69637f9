import type { Registry } from 'quorate/coordination';
import type { Config } from 'quorate/config';
import type { CommonMiddleware, Implementation, Middleware, CallContext, RpcServer, Span } from 'quorate/rpc';
import type { Transport } from 'quorate/core';
import type { z } from 'zod';
import type { settings } from './contracts.ts';

/** The startup message for a process. */
export interface Start {
  readonly name: 'store' | 'front' | 'stock' | 'payment';
  /** The listen address of the process's service. */
  readonly address: string;
  /** Where customers reach the front, over HTTP. */
  readonly web: string;
  /** Where the store listens. */
  readonly store: string;
  /** Where the store keeps its data. */
  readonly directory: string;
}

/** A tracing span, as sent to the parent process. */
export type ReportedSpan = Omit<Span, 'error'> & { readonly failed: boolean };

/** A message from a child process to its parent. */
export type Event = 'ready' | { readonly span: ReportedSpan };

/** The dependencies passed to each service. */
export interface ServiceContext {
  readonly start: Start;
  readonly registry: Registry;
  readonly config: Config<z.output<typeof settings>>;
  readonly transport: Transport;
  readonly traced: CommonMiddleware;
}

/** A service's implementation, middleware and lifecycle hooks. */
export interface Service {
  readonly implementation: Implementation;
  readonly middleware?: readonly Middleware<CallContext>[];
  start?(server: RpcServer): Promise<void>;
  close?(): Promise<void>;
}
