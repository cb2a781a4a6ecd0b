import { expect, it } from 'vitest';
import { explainRefusal } from '../../../../actors/transport/core/failures.ts';

it.each(['token_used', 'token_expired', 'token_unknown'])(
  'after %s, a reimaged host learns that its old node must be removed first',
  (reason) => {
    expect(explainRefusal(reason, 'web1').text).toMatch(/nodes add web1.* first .*nodes show web1.*nodes remove web1/);
  },
);
