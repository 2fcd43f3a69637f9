import { beforeEach, expect, it } from 'vitest';
import { resetWarnings, processWarner } from '../../../src/core/report.ts';
import { answerMetadata, implement, RequestError, type CallContext } from '../../../src/entries/rpc.ts';
import { withMetadata } from '../../../src/traffic/rpc/header-metadata.ts';
import { propagateMetadata } from '../../../src/traffic/rpc/metadata.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { echo, messages, scene, streamOf } from './connect/scene.ts';
import { dial, send, serve } from './grpc/scene.ts';

beforeEach(resetWarnings);

const warningAbout = (text: string) => [{ message: expect.stringContaining(text) }];

function* down(_: unknown, context: CallContext) {
  answerMetadata(context).headers['early'] = '1';
  yield 1;
  answerMetadata(context).headers['late'] = '2';
  yield 2;
}

it('Connect warns of a header that is set after the first item', async () => {
  const warnings = catchWarnings();
  await streamOf(scene({ down }).stream('echo/down', messages(0)));
  await expect.poll(() => warnings).toMatchObject(warningAbout('metadata late'));
});

it('gRPC warns of a header that is set after the first item', async () => {
  const warnings = catchWarnings();
  const { grpc } = await serve({ services: [implement({ ...echo, methods: { down: echo.methods.down } }, { down })] });
  await send(await dial(grpc.address), 'echo/down', messages(0));
  expect(warnings).toMatchObject(warningAbout('metadata late'));
});

it('using a metadata name that gRPC reserves logs a warning', () => {
  const warnings = catchWarnings();
  withMetadata({}, { host: 'a', 'grpc-trace-bin': 'AQ==', 'grpc-cost': '1', 'grpc-more': '2' }, processWarner);
  expect(warnings).toMatchObject(warningAbout('grpc-cost'));
});

it('global metadata that cannot be propagated causes a warning', () => {
  const warnings = catchWarnings();
  propagateMetadata({ local: 'é', 'global-plain': 'e', 'global-tenant': 'é' }, {}, processWarner);
  expect(warnings).toMatchObject(warningAbout('global-tenant'));
});

it('error details that cannot be sent over HTTP cause a warning', async () => {
  const warnings = catchWarnings();
  const error = new RequestError('sold-out', 'none is left', { details: { left: 0n } });
  await scene({ none: () => Promise.reject(error) }).send('echo/none', null, {});
  expect(warnings).toMatchObject(warningAbout('sold-out was sent without its details'));
});
