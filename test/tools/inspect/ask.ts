import type { Inspection } from '../../../src/entries/inspect.js';

/** A token as there may be one. */
export const TOKEN = 'a-token-of-a-test';

export const bearer = { authorization: `Bearer ${TOKEN}` };

/** What an inspection answers. */
export interface Answer {
  readonly status: number;
  readonly type: string | null;
  readonly text: string;
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- the tests say what they expect
  readonly json: any;
}

/** Asks an inspection, as at `http://localhost`. */
export async function ask(inspection: Inspection, path: string, init: RequestInit = {}): Promise<Answer> {
  const response = await inspection(new Request(new URL(path, 'http://localhost'), init));
  const [type, text] = [response.headers.get('content-type'), await response.text()];
  return {
    status: response.status,
    type,
    text,
    json: text !== '' && type?.includes('json') === true ? JSON.parse(text) : null,
  };
}

/** Gives a command with a token. */
export function command(
  inspection: Inspection,
  path: string,
  args: object = {},
  headers: object = {},
): Promise<Answer> {
  return ask(inspection, `/commands/${path}`, {
    method: 'POST',
    headers: { ...bearer, 'content-type': 'application/json', ...headers },
    body: JSON.stringify(args),
  });
}
