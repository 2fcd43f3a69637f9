import { register } from 'node:module';
import { entries } from '../../../scripts/entries.js';

const root = new URL('../../../', import.meta.url);

process.setSourceMapsEnabled(true);
register('./hooks.js', import.meta.url, {
  data: new Map(entries.map(({ name, source }) => [name, new URL(source, root).href])),
});
