import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { TextArea } from '../components/Field';
import { Loaded } from '../components/States';
import { InlineForm, Section } from '../forms/Forms';
import { formList, withEdits } from '../forms/values';
import { corsText as text } from '../messages';

const PATH = '/api/v1/admin/tenant/cors';

export function CorsOrigins() {
  const queryFn = () => unwrap(api.GET(PATH));
  const query = useQuery({ queryKey: ['cors'], queryFn });
  const save = async (form: FormData) => {
    const next = { origins: formList(form, 'origins') };
    return api.PUT(PATH, { body: withEdits(query.data ?? {}, next, await queryFn()) });
  };
  return (
    <Section card title={text.title} description={text.description}>
      <Loaded query={query}>
        {({ origins }) => (
          <InlineForm saved={{ origins: origins.join('\n') }} refreshes={['cors']} onSubmit={save}>
            <TextArea
              name="origins"
              label={text.origins}
              hint={text.originsHint}
              spellCheck={false}
              defaultValue={origins.join('\n')}
            />
          </InlineForm>
        )}
      </Loaded>
    </Section>
  );
}
