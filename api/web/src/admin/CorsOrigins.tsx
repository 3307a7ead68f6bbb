import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { TextArea } from '../components/Field';
import { Loaded } from '../components/States';
import { InlineForm, Section } from '../forms/Forms';
import { formList } from '../forms/values';
import { corsText as text } from '../messages';

const PATH = '/api/v1/admin/tenant/cors';

export function CorsOrigins() {
  const query = useQuery({ queryKey: ['cors'], queryFn: () => unwrap(api.GET(PATH)) });
  const save = (form: FormData) => api.PUT(PATH, { body: { origins: formList(form, 'origins') } });
  return (
    <Section card title={text.title} description={text.description}>
      <Loaded query={query}>
        {({ origins }) => (
          <InlineForm refreshes={['cors']} onSubmit={save}>
            <TextArea
              key={origins.join()}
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
