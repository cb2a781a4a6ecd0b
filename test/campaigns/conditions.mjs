// Finds the conditions in TypeScript code, and makes it possible to invert them while the tests run.
import { parseSync } from 'rolldown/utils';

/**
 * @typedef {object} Condition
 * @property {number} start
 * @property {number} end
 */

/** @typedef {{ type: string, start: number, end: number, [child: string]: any }} SyntaxNode */

const comparisons = new Set(['===', '!==', '==', '!=', '<', '<=', '>', '>=']);
const branches = new Set(['IfStatement', 'ConditionalExpression', 'WhileStatement']);

/** @param {SyntaxNode} node */
const isJunction = (node) => node.type === 'LogicalExpression' && node.operator !== '??';

/** @param {SyntaxNode} node */
const isNegation = (node) => node.type === 'UnaryExpression' && node.operator === '!';

/** @param {SyntaxNode} node */
const isBoolean = (node) => isNegation(node) || (node.type === 'BinaryExpression' && comparisons.has(node.operator));

/**
 * Divides an expression at each `&&` and `||`.
 *
 * @param {SyntaxNode} node
 * @returns {SyntaxNode[]}
 */
const operandsOf = (node) => (isJunction(node) ? [...operandsOf(node.left), ...operandsOf(node.right)] : [node]);

/**
 * Outside of a branch, `&&` and `||` may also select a value, as in `count || 1` or `isDue && { dueMs }`.
 *
 * @param {SyntaxNode} node
 */
function conditionsAt(node) {
  if (branches.has(node.type)) return operandsOf(node.test);
  if (!isJunction(node)) return [];
  const operands = operandsOf(node);
  return operands.some(isBoolean)
    ? operands.filter(({ type }) => !/^(?:Object|Array)Expression$|Literal$/.test(type))
    : [];
}

/**
 * Returns the conditions of branches, and the operands of `&&` and `||`, in the order of the text. Assertions are left
 * out, because each test that reaches an inverted one fails.
 *
 * @param {string} source
 * @returns {readonly Condition[]}
 */
export function conditionsIn(source) {
  /** @type {Set<SyntaxNode>} */
  const found = new Set();
  /** @param {any} node */
  function visit(node) {
    if (typeof node !== 'object' || node === null) return;
    if (node.type === 'CallExpression' && node.callee.name === 'assert') return;
    for (const condition of conditionsAt(node)) found.add(condition);
    for (const child of Object.values(node)) visit(child);
  }
  visit(parseSync('source.ts', source, { preserveParens: false }).program);
  return [...found].map(({ start, end }) => ({ start, end })).sort((a, b) => a.start - b.start || b.end - a.end);
}

/**
 * Passes the value of each condition through `flip(number, value)`. Conditions may contain each other.
 *
 * @param {string} source
 * @param {readonly (Condition & { number: number })[]} conditions In the order of `conditionsIn`.
 */
export function withFlips(source, conditions) {
  const insertions = conditions.flatMap(({ number, start, end }) => [
    { at: start, text: `flip(${number}, ` },
    { at: end, text: ')' },
  ]);
  const fromEnd = insertions.sort((a, b) => a.at - b.at).reverse();
  return fromEnd.reduce((code, { at, text }) => code.slice(0, at) + text + code.slice(at), source);
}
