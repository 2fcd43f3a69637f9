import { runKits, type KitResult } from './kits.ts';
import type { Dialer, WebSocketSettings } from './websocket/settings.ts';
import { collectFindings, type Findings } from './program.ts';

/** The results that the page and the worker send back. */
export interface Report {
  readonly findings: Findings;
  readonly kits: readonly KitResult[];
}

/** Runs the program and the conformance kits. Works in Node, in a page and in a worker. */
export async function report(settings: WebSocketSettings, dialer: Dialer = {}): Promise<Report> {
  return { findings: await collectFindings(), kits: await runKits(settings, dialer) };
}
