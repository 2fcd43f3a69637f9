import { dirname, relative, resolve, sep } from 'node:path';
import { families } from './families.js';

const src = resolve(import.meta.dirname, '../../src');
const layers = Object.entries(families).flatMap(([family, lists]) =>
  lists.map((folders) => folders.map((folder) => `${family}/${folder}`)),
);

/** @param {string} path @returns {string} such as `raft` */
function folderOf(path) {
  return relative(src, path).split(sep).slice(0, 2).join('/');
}

/** @param {string} from @param {string} to */
function mayImport(from, to) {
  const [own, other] = [from, to].map((folder) => layers.findIndex((layer) => layer.includes(folder)));
  return own !== -1 && other !== -1 && (from === to || Number(other) < Number(own));
}

/**
 * A lint rule that enforces the import order in `families.js`.
 *
 * @type {import('eslint').Rule.RuleModule}
 */
export const importsPointDown = {
  meta: { messages: { up: '{{from}} may not import {{to}}: see the order in scripts/checks/families.js.' } },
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
