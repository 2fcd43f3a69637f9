import type { Inspection } from '../../../src/entries/inspect.ts';

/** A valid access token. */
export const TOKEN = 'a-token-of-a-test';

export const bearer = { authorization: `Bearer ${TOKEN}` };

/** A parsed response from an inspection handler. */
export interface InspectionReply {
  readonly status: number;
  readonly type: string | null;
  readonly text: string;
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- the tests say what they expect
  readonly json: any;
}

/** Sends a request to the inspection handler, with `http://localhost` as the base URL. */
export async function ask(inspection: Inspection, path: string, init: RequestInit = {}): Promise<InspectionReply> {
  const response = await inspection(new Request(new URL(path, 'http://localhost'), init));
  const [type, text] = [response.headers.get('content-type'), await response.text()];
  return {
    status: response.status,
    type,
    text,
    json: text !== '' && type?.includes('json') === true ? JSON.parse(text) : null,
  };
}

/** Posts a command, authenticated with `TOKEN`. */
export function command(
  inspection: Inspection,
  path: string,
  args: object = {},
  headers: object = {},
): Promise<InspectionReply> {
  return ask(inspection, `/commands/${path}`, {
    method: 'POST',
    headers: { ...bearer, 'content-type': 'application/json', ...headers },
    body: JSON.stringify(args),
  });
}
