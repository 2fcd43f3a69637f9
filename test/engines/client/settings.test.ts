import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import { checkServerOptions } from '../../../src/engines/client/settings.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

it('`onError` receives a data loss error even while repeated connection errors are suppressed', () => {
  const errors: unknown[] = [];
  const { report } = checkServerOptions({ clock: new VirtualClock(), onError: (error) => void errors.push(error) });
  for (const code of ['unavailable', 'unavailable', 'went-back'] as const) report(new QuorateError(code, ''));
  expect(errors).toMatchObject([{ code: 'unavailable' }, { code: 'went-back' }]);
});
