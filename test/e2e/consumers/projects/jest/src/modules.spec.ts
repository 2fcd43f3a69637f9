import { localGpid } from 'quorate/id/node';

const subpaths = Object.keys(require('quorate/package.json').exports);

it.each(subpaths)('%s loads', (subpath) => {
  expect(Object.keys(require(`quorate${subpath.slice(1)}`))).not.toEqual([]);
});

it('jest.spyOn replaces an export', () => {
  jest.spyOn(require('quorate/id/node'), 'localGpid').mockReturnValue('replaced');
  expect(localGpid()).toBe('replaced');
});
