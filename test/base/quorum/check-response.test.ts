import { expect, it } from 'vitest';
import { checkResponse } from '../../../src/base/core/check-response.ts';
import { catchWarnings } from '../../support/warnings.ts';

it.each([302, 400, 422])('`checkResponse` warns but does not throw when a write returns HTTP status %i', (status) => {
  const warnings = catchWarnings();
  checkResponse('write', new Response(null, { status }));
  expect(warnings).toHaveLength(1);
});

it.each([new Response(), { ok: false, status: 500 }, null])(
  'checkResponse does not warn about an OK response or plain data (%#)',
  (answer) => {
    const warnings = catchWarnings();
    checkResponse('write', answer);
    expect(warnings).toEqual([]);
  },
);

it.each([304, 404, 409, 410, 412])(
  'checkResponse does not warn about status %i, which a healthy replica may return',
  (status) => {
    const warnings = catchWarnings();
    checkResponse('write', new Response(null, { status }));
    expect(warnings).toEqual([]);
  },
);
