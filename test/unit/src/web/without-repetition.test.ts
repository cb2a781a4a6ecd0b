import { expect, it, vi } from 'vitest';
import { withoutRepetition } from '../../../../src/web/components/without-repetition.ts';

it('a button ignores the second click of a double click, and repetitions while Enter is held', () => {
  const onClick = vi.fn();
  const preventDefault = vi.fn();
  const button = withoutRepetition({ onClick });
  const click = (detail: number): void => button.onClick({ detail, preventDefault } as never);
  const press = (key: string, repeat: boolean): void => button.onKeyDown({ key, repeat, preventDefault } as never);
  click(1);
  press('Enter', false);
  press('Tab', true);
  expect(preventDefault).not.toHaveBeenCalled();
  click(2);
  press('Enter', true);
  expect(preventDefault).toHaveBeenCalledTimes(2);
  expect(onClick).toHaveBeenCalledOnce();
});
