import { dirname, relative, resolve, sep } from 'node:path';
import { layers } from './layers.js';

const src = resolve(import.meta.dirname, '../../src');
const lists = layers.flatMap((layer) => layer.lists);

/** @param {string} path @returns {string} such as `raft` or `host/log` */
function folderOf(path) {
  const [first = '', second] = relative(src, path).split(sep);
  const nested = `${first}/${second}`;
  return lists.some((list) => list.includes(first) && !lists.flat().includes(nested)) ? first : nested;
}

/** @param {string} from @param {string} to */
function mayImport(from, to) {
  const [own, other] = [from, to].map((folder) => lists.findIndex((list) => list.includes(folder)));
  return own !== -1 && other !== -1 && (from === to || Number(other) < Number(own));
}

/**
 * A lint rule that enforces the import order in `layers.js`.
 *
 * @type {import('eslint').Rule.RuleModule}
 */
export const importsPointDown = {
  meta: { messages: { up: '{{from}} may not import {{to}}: see the order in scripts/checks/layers.js.' } },
  create(context) {
    /** @param {import('eslint').Rule.Node} node */
    const check = (node) => {
      const path = 'source' in node && node.source?.type === 'Literal' ? String(node.source.value) : '';
      if (!path.startsWith('.')) return;
      const [from, to] = [folderOf(context.filename), folderOf(resolve(dirname(context.filename), path))];
      if (!mayImport(from, to)) context.report({ node, messageId: 'up', data: { from, to } });
    };
    return { ImportDeclaration: check, ExportNamedDeclaration: check, ExportAllDeclaration: check };
  },
};
