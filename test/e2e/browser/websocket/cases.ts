import type { ConformanceCase } from 'quorate/testing';
import { WebSocketFixture } from './fixture.ts';
import { connectionCases } from './connection-cases.ts';
import { messageCases } from './message-cases.ts';
import { refusalCases } from './refusal-cases.ts';
import { requestCases } from './request-cases.ts';
import type { Dialer, WebSocketSettings } from './settings.ts';

/** Test cases by name. Each gets a fresh fixture. */
export type WebSocketCases = Readonly<Record<string, (fixture: WebSocketFixture) => Promise<void>>>;

/**
 * Cases for a dial-only client whose node runs in another process. The transport conformance kit cannot cover this,
 * because it needs both ends in one process.
 */
export function webSocketCases(settings: WebSocketSettings, dialer: Dialer): readonly ConformanceCase[] {
  const cases: WebSocketCases = { ...messageCases, ...requestCases, ...refusalCases, ...connectionCases };
  return Object.entries(cases).map(([name, run]) => ({
    name,
    async run() {
      const fixture = new WebSocketFixture(settings, dialer);
      try {
        await run(fixture);
      } finally {
        await fixture.close();
      }
    },
  }));
}
