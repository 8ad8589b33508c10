import com.alibaba.fastjson2.JSON;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import org.apache.rocketmq.common.MixAll;

/** Prints the defaults of configuration classes as one line of JSON: PrintDefaults CLASS... */
public final class PrintDefaults {
    public static void main(String[] classNames) throws ReflectiveOperationException {
        Map<String, Properties> defaults = new TreeMap<>();
        for (String name : classNames) {
            Object config = Class.forName(name).getConstructor().newInstance();
            defaults.put(name, MixAll.object2Properties(config));
        }
        System.out.println(JSON.toJSONString(defaults));
    }
}
