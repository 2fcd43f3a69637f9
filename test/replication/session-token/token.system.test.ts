import { describe, expect, it } from 'vitest';
import { parseToken, Session } from '../../../src/entries/session-token.ts';
import { at } from './token-setup.ts';

describe('session tokens', () => {
  it('are limited to 1000 shards per session', () => {
    const session = new Session();
    session.receive(`1:${Array.from({ length: 1000 }, (_, i) => `s${i}=1.1`).join(';')}`);
    expect(() => session.receive('1:more=1.1')).toThrow(expect.objectContaining({ code: 'overloaded' }));
    session.receive('1:s0=1.2');
    expect(parseToken(session.token)['s0']).toEqual(at(1, 2));
  });
});
