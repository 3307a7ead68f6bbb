import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { Checkbox } from '../components/Field';
import { Loaded } from '../components/States';
import { NumberField } from '../forms/Fields';
import { InlineForm, Section } from '../forms/Forms';
import { withEdits } from '../forms/values';
import { adminText } from '../messages';

const text = adminText.settings;
const PATH = '/api/v1/admin/tenant/offline-policy';
const EXPIRY_DAYS_MAX = 365;

export function OfflinePolicy() {
  const queryFn = () => unwrap(api.GET(PATH));
  const query = useQuery({ queryKey: ['offline-policy', 'tenant'], queryFn });
  const save = async (form: FormData) => {
    const next = {
      is_allowed: form.has('is_allowed'),
      expiry_days: Number(form.get('expiry_days')),
    };
    return api.PUT(PATH, { body: withEdits(query.data ?? {}, next, await queryFn()) });
  };
  return (
    <Section card title={text.offline} description={text.offlineHint}>
      <Loaded query={query}>
        {({ is_allowed, expiry_days }) => (
          <InlineForm saved={query.data} refreshes={['offline-policy']} onSubmit={save}>
            <Checkbox name="is_allowed" label={text.offlineOn} defaultChecked={is_allowed} />
            <div className="short-field">
              <NumberField
                required
                name="expiry_days"
                label={text.offlineExpiry}
                max={EXPIRY_DAYS_MAX}
                defaultValue={expiry_days}
              />
            </div>
          </InlineForm>
        )}
      </Loaded>
    </Section>
  );
}
