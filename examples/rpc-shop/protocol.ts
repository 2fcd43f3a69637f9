import type { Registry } from 'quorate/coordination';
import type { Config } from 'quorate/config';
import type { CommonMiddleware, Implementation, Middleware, CallContext, RpcServer, Span } from 'quorate/rpc';
import type { Transport } from 'quorate/core';
import type { z } from 'zod';
import type { settings } from './contracts.js';

/** What a process is told when it starts. */
export interface Start {
  readonly name: 'store' | 'front' | 'stock' | 'payment';
  /** Where its service listens. */
  readonly address: string;
  /** Where customers reach the front, over HTTP. */
  readonly web: string;
  /** Where the store listens. */
  readonly store: string;
  /** Where the store keeps its data. */
  readonly directory: string;
}

/** A call as the parent learns of it. */
export type ReportedSpan = Omit<Span, 'error'> & { readonly failed: boolean };

/** What a process tells its parent. */
export type Event = 'ready' | { readonly span: ReportedSpan };

/** What each service gets. */
export interface Surroundings {
  readonly start: Start;
  readonly registry: Registry;
  readonly config: Config<z.output<typeof settings>>;
  readonly transport: Transport;
  readonly traced: CommonMiddleware;
}

/** What each service gives. */
export interface Service {
  readonly implementation: Implementation;
  readonly middleware?: readonly Middleware<CallContext>[];
  start?(server: RpcServer): Promise<void>;
  close?(): Promise<void>;
}
